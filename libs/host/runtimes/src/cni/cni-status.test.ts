import { expect, it } from '@jest/globals';
import { withGivenRegistry } from '@skein/agent/test';
import { SkeinError, type ErrorCode } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { readCall, type CniError } from './cni-call';
import { demandReady } from './cni-status';

/** The code of STATUS if the registry answers with this error. Without one, the agent has not reached the cluster. */
function status(error: ErrorCode | undefined, config: object = { type: 'skein' }): Promise<number> {
  const request = (): Promise<never> =>
    Promise.reject(new SkeinError(error ?? 'internal', 'Refused'));
  const { endpoints } = withGivenRegistry({ time: systemTime, request });
  if (error !== undefined) endpoints.cluster.connect();
  const text = ['STATUS', '', '', '', '', JSON.stringify({ name: 'web', ...config })].join('\0');
  return demandReady(readCall(text), endpoints.cluster, { remainingMs: () => 300 }).then(
    () => 0,
    ({ code }: CniError) => code,
  );
}

it.each([
  [undefined, 50],
  ['network_not_found', 50],
  ['host_not_enrolled', 50],
  ['unavailable', 51],
  ['host_not_found', 51],
] as const)('answers %s with code %i', async (error, code) => {
  expect(await status(error)).toBe(code);
});

it('looks up no network for a configuration that is not for the plugin', async () => {
  expect(await status('network_not_found', {})).toBe(0);
});
