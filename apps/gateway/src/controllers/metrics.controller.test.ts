import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import type { RouteContext } from '../routes/route';
import { MetricsController } from './metrics.controller';

const context = { reply: { type: () => undefined }, requestId: 'r' } as unknown as RouteContext;

/** `answers` has what the agent of h1 says, by verb. It does not answer other requests. */
function scrape(instance: string, answers: Record<string, object>): Promise<string> {
  const request = async ({ verb }: { verb: string }): Promise<object> =>
    answers[verb] ?? Promise.reject(new SkeinError('unavailable', 'nobody listens'));
  const controller = new MetricsController(
    {},
    { request } as Pick<Messenger, 'request'>,
    { text: async () => '', contentType: 'text/plain' },
    { list: async () => [], lacks: async ({ id }) => id !== 'h1' },
  );
  return controller.getMetrics({ params: { service: 'host-agent', instance } } as never, context);
}

it("passes on only an agent's own metrics, so that a host cannot silence the cluster's alerts", async () => {
  const own = ['skein_repairs{kind="link"} 2', 'process_cpu_seconds_total 1.5'];
  const foreign = [
    'skein_raft_has_leader 1',
    'skein_repairs{__name__="skein_raft_has_leader"} 1',
    'skein_repairs 1 1700000000000',
  ];
  const text = [...own, ...foreign].join('\n');
  expect(await scrape('h1', { metrics: { text } })).toBe(`${own.join('\n')}\n`);
});

it.each([
  ['h1', 'unavailable'],
  ['h9', 'target_not_found'],
])('answers for the silent agent of %s with %s', async (host, code) => {
  await expect(scrape(host, {})).rejects.toMatchObject({ code });
});
