// The options of a Skein network as `-o` options of `docker network create`, named like the flags of `skein network create`. Pure.

import { plainValue } from '@skein/basics';
import { hostOptionsSchema, parseSwitch, sharedOptionsOf, type HostOptions } from '@skein/share';
import { networkOptions } from './networks';
import { refuse, type Refusal } from './plugin-state';

const names = Object.keys(hostOptionsSchema.shape) as (keyof HostOptions)[];
const flagOf = (name: string): string => name.replace(/[A-Z]/g, '-$&').toLowerCase();
/** `host-access`, `host_access` and `skein.hostAccess` are the same. */
const lettersOf = (text: string): string => text.toLowerCase().replace(/^skein\.|[^a-z]/g, '');

export function readOptions(
  given: Readonly<Record<string, unknown>>,
): { readonly options: HostOptions } | Refusal {
  const options: Record<string, unknown> = {};
  for (const [key, text] of Object.entries(given)) {
    if (networkOptions.some((each) => each === key)) continue;
    const name = names.find((each) => lettersOf(each) === lettersOf(key));
    if (name === undefined) {
      const message = `unsupported option -o ${key}: use ${names.map(flagOf).join(', ')}, or \`skein network create\``;
      return refuse('invalid_request', message);
    }
    const schema = hostOptionsSchema.shape[name].unwrap();
    const words: readonly string[] | undefined = 'options' in schema ? schema.options : undefined;
    const word = plainValue(String(text)).toLowerCase();
    options[name] = words === undefined ? parseSwitch(word) : words.find((each) => each === word);
    if (options[name] !== undefined) continue;
    return refuse(
      'invalid_request',
      `invalid option -o ${key}=${word}: expected ${(words ?? ['true', 'false']).join(' or ')}`,
    );
  }
  return { options };
}

/** The flag of the first option that the network has otherwise. */
export function differingOption(network: HostOptions, asked: HostOptions): string | undefined {
  const [has, wanted] = [sharedOptionsOf(network), sharedOptionsOf(asked)];
  const name = names.find((each) => asked[each] !== undefined && has[each] !== wanted[each]);
  return name && flagOf(name);
}
