import { describe, expect, it } from '@jest/globals';
import { makeProgram } from '../program';
import { SkeinError } from '@skein/errors';
import { isUsageFault, refuseByThrowing } from './usage';
import { usageError } from './usage-error';

async function refusal(args: string) {
  const program = makeProgram();
  refuseByThrowing(program, true);
  const thrown: unknown = await program.parseAsync(['node', 'skein', ...args.split(' ')]).then(
    () => undefined,
    (error: unknown) => error,
  );
  if (!isUsageFault(thrown)) throw new Error(`'${args}' was not refused`);
  return SkeinError.from(usageError(thrown)).toBody();
}

describe('a usage error', () => {
  it.each([
    ['network create', "missing required argument 'name'", 'name'],
    ['network create web --colour', "unknown option '--colour'", 'colour'],
    ['attach web', "required option '--host <host>' not specified", 'host'],
    ['host remove h1 -x', "unknown option '-x'", 'x'],
    [
      'network create web --mtu x',
      "option '--mtu <bytes>' argument 'x' is invalid. Expected a whole number.",
      'mtu',
    ],
    [
      'detach web a --wait 5s',
      "option '--wait <ms>' argument '5s' is invalid. Expected a whole number of milliseconds, as in 5000 for 5 seconds.",
      'wait',
    ],
    [
      'completion csh',
      "command-argument value 'csh' is invalid for argument 'shell'. Allowed choices are bash, zsh, fish.",
      'shell',
    ],
  ])('of %p becomes a normal error', async (args, message, field) => {
    expect(await refusal(args)).toEqual({ code: 'invalid_request', message, field });
  });

  it('contains a hint with similar commands', async () => {
    expect(await refusal('network lst')).toEqual({
      code: 'invalid_request',
      message: "unknown command 'lst'",
      facts: { hint: 'Did you mean one of list, ls?' },
    });
  });
});
