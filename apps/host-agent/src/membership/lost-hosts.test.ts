import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { silentLogger } from '@skein/messaging';
import type { OverlayService } from '@skein/dataplane';
import { withoutHosts } from '@skein/agent';
import { LostHosts } from './lost-hosts';

type OverlayBackend = OverlayService['backends'][number];

/** Each backend as `HOST STATE`. */
function service(...backends: string[]): OverlayService {
  const backendOf = (text: string): OverlayBackend => {
    const [host = '', state] = text.split(' ') as [string, OverlayBackend['state']];
    return { endpointId: host, host, mac: '', addresses: [], state };
  };
  return { id: 'n/s', networkId: 'n', name: 's', addresses: [], backends: backends.map(backendOf) };
}

describe('a host is lost', () => {
  let suspects: string[];
  let silent: string[];
  /** Their kernels answer, but they have no networks. */
  let rebooted: string[];
  let isAlone: boolean;
  let asked: string[];
  let changes: string[];
  let lostHosts: LostHosts;

  beforeEach(() => {
    [suspects, silent, rebooted, asked, changes, isAlone] = [[], [], [], [], [], false];
    lostHosts = new LostHosts({
      suspects: () => new Map(suspects.map((host) => [host, host])),
      services: () => [service('h2 serving', 'h3 draining', 'h4 gone'), service('h2 serving')],
      answers: async (address) => (asked.push(address), !silent.includes(address)),
      networkAnswers: async (host) => !rebooted.includes(host),
      isAlone: () => isAlone,
      onChange: (lost) => void changes.push([...lost].join()),
      time: {} as Time,
      logger: silentLogger,
    });
  });

  it('only if it has backends, gossip suspects it, and its kernel is silent', async () => {
    [suspects, silent] = [
      ['h2', 'h3', 'h4', 'h5'],
      ['h3', 'h4', 'h5'],
    ];
    await Promise.all([lostHosts.check(), lostHosts.check()]);
    expect({ asked, changes }).toEqual({ asked: ['h2', 'h3'], changes: ['h3'] });
  });

  it('also after it has booted again, while none of its networks answers', async () => {
    [suspects, silent] = [['h2'], ['h2']];
    await lostHosts.check();
    [silent, rebooted] = [[], ['h2']];
    await lostHosts.check();
    expect(changes).toEqual(['h2']);
    rebooted = [];
    await lostHosts.check();
    expect(changes).toEqual(['h2', '']);
  });

  it('if it has rebooted unnoticed, and no manager would say so', async () => {
    [suspects, rebooted] = [['h2'], ['h2']];
    await lostHosts.check();
    expect(changes).toEqual([]);
    isAlone = true;
    await lostHosts.check();
    expect(changes).toEqual(['h2']);
  });

  it('until its kernel or its agent answers', async () => {
    [suspects, silent] = [
      ['h2', 'h3'],
      ['h2', 'h3'],
    ];
    await lostHosts.check();
    await lostHosts.check();
    [suspects, silent] = [['h2'], ['h3']];
    await lostHosts.check();
    expect(changes).toEqual(['h2', 'h2,h3', 'h2', '']);
  });
});

it.each([
  ['up', ['h1 serving', 'h2 serving'], ['h1 serving', 'h2 gone']],
  ['up', ['h1 serving', 'h2 draining'], ['h1 serving', 'h2 gone']],
  ['up', ['h1 draining', 'h2 serving'], ['h1 draining', 'h2 serving']],
  ['down', ['h1 draining', 'h2 serving'], ['h1 draining', 'h2 gone']],
  ['down', ['h2 serving', 'h3 serving'], ['h2 gone', 'h3 serving']],
])('if h2 is lost and %s, and h3 only down, the backends %j are %j', (state, before, after) => {
  const down = new Set(state === 'down' ? ['h2', 'h3'] : ['h3']);
  expect(withoutHosts(service(...before), new Set(['h2']), down)).toEqual(service(...after));
});
