// Finds a token or a join token by its id or its name.

import { plainValue } from '@skein/basics';
import { invalidOption } from '../framework/invalid-field';

interface Named {
  readonly id: string;
  readonly name: string | undefined;
}

/** Returns the text itself if no token has this name, so that the gateway reports an unknown id. */
export function idOfToken(typed: string, tokens: readonly Named[]): string {
  const wanted = plainValue(typed);
  if (tokens.some(({ id }) => id === wanted)) return wanted;
  const ids = tokens.flatMap(({ id, name }) =>
    name?.toLowerCase() === wanted.toLowerCase() ? id : [],
  );
  if (ids.length <= 1) return ids[0] ?? wanted;
  const message = `${ids.length} tokens are named ${wanted}: give one of the ids ${ids.join(', ')}`;
  throw invalidOption('token', message);
}
