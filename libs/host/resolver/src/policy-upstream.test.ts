import { expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { addressesIn, queryFor } from '@skein/names';
import packet from 'dns-packet';
import { EngineNames } from './engine-names';
import { PolicyUpstream, type Learner, type PolicyUpstreamOptions } from './policy-upstream';
import type { Upstream } from './responder';

const [serverFailed, nameUnknown] = [2, 3];
const real = '198.18.0.1';
const forged = '198.18.0.66';
/** Another container has got this address from the host. */
const cached = '198.18.0.2';

function serverWith(addresses: string[], flags = 0): Upstream {
  const answers = addresses.map((data) => ({ type: 'A' as const, name: 'api.test', data }));
  return { ask: async () => packet.encode({ type: 'response', flags, answers }) };
}

const ofHost = serverWith([real]);
const container = (...addresses: string[]): Partial<PolicyUpstreamOptions> => ({
  own: { ...serverWith(addresses), askFromHost: ofHost.ask.bind(ofHost), isAskedFromHost: false },
});
const docker = (engine: Upstream): Partial<PolicyUpstreamOptions> => ({
  engine: new EngineNames({
    engine,
    subnets: () => ['203.0.113.0/24'],
    time: { after: () => () => undefined },
  }),
});

/** Returns the container's answer, and what the network has learned by the time it comes. */
async function lookUp(options: Partial<PolicyUpstreamOptions>, patterns = ['api.test']) {
  const learned: string[] = [];
  const domains: Learner['domains'] = {
    patternsFor: () => patterns,
    hasFetched: (_, target) => target === cached,
    learn: async (_, lookups) => {
      for (let round = 0; round < 20; round += 1) await Promise.resolve();
      learned.push(...lookups.flatMap(({ targets }) => targets.map(({ target }) => target)));
    },
  };
  const learners = [{ domains, endpoint: {} as ShareEndpoint }];
  const upstream = new PolicyUpstream({ learners, ofHost, own: undefined, ...options });
  const answer = await upstream.ask(queryFor('API.test', 'A'), 'datagram');
  return { got: answer && addressesIn(answer), learned: [...learned] };
}

it.each<[string, Partial<PolicyUpstreamOptions>, got: string[], learned: string[]]>([
  ['the host', {}, [real], [real]],
  ['Docker, which has forwarded it', docker(serverWith([forged])), [real], [real]],
  ['Docker, which cannot forward', docker(serverWith([], serverFailed)), [real], [real]],
  ['an alias on a bridge', docker(serverWith(['172.18.0.2'])), ['172.18.0.2'], []],
  ['an alias on a public bridge', docker(serverWith(['203.0.113.2'])), ['203.0.113.2'], []],
  ['an alias without an address of this family', docker(serverWith([])), [], []],
  [
    'a server that only Docker knows',
    { ...docker(serverWith([forged])), ofHost: serverWith([], nameUnknown) },
    [forged],
    [],
  ],
  ['an honest container', container(real), [real], [real]],
  ['a container with a cache', container(cached), [cached], [cached]],
  ['a container that lies', container(forged, real), [forged, real], [real]],
])(
  'with or without a rule, a name gets the same answer from %s',
  async (_, options, got, learned) => {
    expect(await lookUp(options)).toEqual({ got, learned });
    expect((await lookUp(options, [])).got).toEqual(got);
  },
);

it('waits only once for a Docker that leaves datagrams unanswered', async () => {
  const asked: string[] = [];
  const engine: Upstream = {
    ask: (_, via) => (
      asked.push(via),
      via === 'stream' ? Promise.resolve(null) : new Promise(() => undefined)
    ),
  };
  const timeouts: (() => void)[] = [];
  const after = (_: number, action: () => void) => (timeouts.push(action), () => undefined);
  const options = { engine: new EngineNames({ engine, subnets: () => [], time: { after } }) };
  const first = lookUp(options);
  timeouts[0]?.();
  expect([(await first).got, (await lookUp(options)).got]).toEqual([[real], [real]]);
  expect(asked).toEqual(['datagram', 'stream']);
});
