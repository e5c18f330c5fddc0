// The names that only one container resolves. Pure.

import { anyCaseNameSchema } from '@skein/contracts';
import type { Hold } from './plugin-state';

/** A link may also have the form `/db:/web/database`. */
export function localNames(network: string, links: readonly string[]): Hold['localNames'] {
  const pairs = links.map((link) => {
    const [target = '', alias = target] = link
      .toLowerCase()
      .split(':')
      .map((path) => path.replace(/^.*\//, ''));
    return { alias, target };
  });
  return { network: anyCaseNameSchema.safeParse(network).data, links: pairs };
}
