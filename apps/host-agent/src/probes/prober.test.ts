import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Share } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { decodeProbe, encodeProbe } from './probe-frame';
import { Prober, probeEveryMs, type OpenProbeSocket } from './prober';

type Fate = (frame: Uint8Array) => Uint8Array | null;
const carries: Fate = (frame) => frame;
/** A probe has 48 bytes of headers, and VXLAN adds 50. */
const upTo =
  (mtu: number): Fate =>
  (frame) =>
    frame.length + 98 > mtu ? null : frame;

/** The probers of two or three hosts on one overlay, with a clock that the test advances. */
class Overlay {
  now = 0;
  fate: Fate = carries;
  isUsed = true;
  readonly sizes: number[] = [];
  /** Each MTU that h1 has reported for its path. Undefined: that of its link. */
  readonly reported: (number | undefined)[] = [];
  readonly opened: string[] = [];
  readonly #timers: { at: number; action: () => void }[] = [];
  readonly #listeners = new Map<string, (frame: Uint8Array, from: string) => void>();

  prober(self: string, recorded?: { host: string; mtu: number }[]): Prober {
    const open: OpenProbeSocket = async ({ netns, address }, on) => {
      this.opened.push(`${self} ${netns}`);
      this.#listeners.set(`${netns} ${address}`, on.frame);
      return {
        send: (frame, to) => {
          this.sizes.push(frame.length);
          const carried = this.fate(frame);
          if (carried === null) return;
          queueMicrotask(() => this.#listeners.get(`${netns} ${to}`)?.(carried, address));
        },
        wasUsed: () => this.isUsed,
        close: () => void this.#listeners.delete(`${netns} ${address}`),
      };
    };
    const time = {
      monotonicMs: () => this.now,
      after: (ms: number, action: () => void) => {
        const timer = { at: this.now + ms, action };
        this.#timers.push(timer);
        return () => void this.#timers.splice(this.#timers.indexOf(timer) >>> 0, 1);
      },
    };
    const prober: Prober = new Prober({
      self,
      netnsPrefix: 'sk-',
      open,
      time,
      logger: silentLogger,
      link: () => ({ vtep: '192.0.2.1', underlayMtu: 1_500 }),
      onChange: () =>
        void (self === 'h1' && this.reported.push(prober.narrowPaths.pathMtus?.[0]?.mtu)),
    });
    prober.narrowPaths.restore(recorded);
    return prober;
  }

  async pass(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round += 1) {
      this.now += probeEveryMs;
      for (const timer of [...this.#timers].filter(({ at }) => at <= this.now)) {
        this.#timers.splice(this.#timers.indexOf(timer), 1);
        timer.action();
      }
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

const subnet = { cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} };
const endpoint = (host: string, networkId = 'web') => ({
  id: `${host}-${networkId}`,
  networkId,
  host,
  name: host,
  aliases: [],
  addresses: ['10.1.0.5/24'],
  mac: '02:00:00:00:00:05',
});
function share(hosts: string[], live = hosts, networks = ['web']): Share {
  return {
    hosts: hosts.map((id) => ({ id, vtep: '192.0.2.1', live: live.includes(id) })),
    networks: networks.map((id, index) => ({
      id,
      name: id,
      vni: 100 + index,
      mtu: 1450,
      internal: false,
      subnets: [subnet],
    })),
    endpoints: networks.flatMap((id) => hosts.map((host) => endpoint(host, id))),
  };
}

let overlay: Overlay;
let here: Prober;
let there: Prober;
beforeEach(() => {
  overlay = new Overlay();
  here = overlay.prober('h1');
  there = overlay.prober('h2');
  for (const prober of [here, there]) {
    prober.follow(share(['h1', 'h2']));
    prober.start();
  }
});

describe('prober', () => {
  it('reports a path as ok once a full-size frame has returned', async () => {
    await overlay.pass(4);
    expect(here.report()).toEqual([{ host: 'h2', network: 'web', state: 'ok', rttMs: 0 }]);
    expect(overlay.sizes).toContain(1450 - 48);
  });

  it('probes an unused path twice a minute, and at once when it is used again', async () => {
    overlay.isUsed = false;
    await overlay.pass(5);
    overlay.sizes.length = 0;
    await overlay.pass(60);
    // Two hosts send a large and a small frame, and each is answered.
    expect(overlay.sizes).toHaveLength(2 * 8);
    overlay.fate = () => null;
    overlay.isUsed = true;
    await overlay.pass(1);
    overlay.isUsed = false;
    await overlay.pass(3);
    expect(here.report()).toMatchObject([{ state: 'none' }]);
  });

  it('reports for each path when it was last probed and last answered', async () => {
    expect(here.ways()).toEqual([{ networkId: 'web', host: 'h2', state: null, mtu: 1_450 }]);
    await overlay.pass(4);
    overlay.fate = () => null;
    await overlay.pass(1);
    overlay.now += 250;
    expect(here.ways()).toMatchObject([
      { state: 'ok', rttMs: 0, triedAgoMs: 250, answeredAgoMs: 250 + probeEveryMs },
    ]);
  });

  it('reports nothing before it has enough results', async () => {
    overlay.fate = () => null;
    await overlay.pass(3);
    expect(here.report()).toEqual([]);
    await overlay.pass(3);
    expect(here.report()).toEqual([{ host: 'h2', network: 'web', state: 'none' }]);
  });

  it('detects a path that only small frames pass', async () => {
    overlay.fate = (frame) => (frame.length > 1_000 ? null : frame);
    await overlay.pass(6);
    expect(here.report()).toMatchObject([{ host: 'h2', state: 'small' }]);
  });

  it('measures the MTU of such a path', async () => {
    overlay.fate = upTo(1_450);
    await overlay.pass(40);
    expect(here.report()).toMatchObject([{ state: 'small', mtu: 1_400 }]);
    expect(here.narrowPaths.pathMtus).toEqual([{ host: 'h2', mtu: 1_450 }]);
  });

  it('follows a path that shrinks and recovers, while the network follows the path', async () => {
    for (const mtu of [1_450, 1_300, 576, 1_400, 1_500]) {
      overlay.fate = upTo(mtu);
      await overlay.pass(40);
      const { networks, ...rest } = share(['h1', 'h2']);
      here.follow({ ...rest, networks: networks.map((web) => ({ ...web, mtu: mtu - 50 })) });
      await overlay.pass(40);
      expect(here.report()).toMatchObject([{ state: 'ok' }]);
    }
    expect(overlay.reported).toEqual([1_450, 1_300, 576, 1_400, undefined]);
  });

  it('keeps the result of the previous agent until a larger probe passes', async () => {
    here.stop();
    here = overlay.prober('h1', [{ host: 'h2', mtu: 1_300 }]);
    here.follow(share(['h1', 'h2']));
    here.start();
    overlay.fate = upTo(1_300);
    await overlay.pass(40);
    expect(overlay.reported).toEqual([]);
    overlay.fate = carries;
    await overlay.pass(10);
    expect(overlay.reported).toEqual([undefined]);
  });

  it('concludes nothing about sizes while small frames are lost too', async () => {
    overlay.fate = upTo(1_300);
    await overlay.pass(6);
    // One answer in three rounds keeps the path from counting as broken.
    overlay.fate = (frame) => (overlay.now % 3_000 === 0 ? upTo(1_300)(frame) : null);
    await overlay.pass(120);
    expect(overlay.reported).toEqual([1_300]);
  });

  it('measures no MTU for the network of a cluster test', async () => {
    const ofTest = share(['h1', 'h2'], undefined, ['skein-test-abcd1234-clear']);
    for (const prober of [here, there]) prober.follow(ofTest);
    overlay.fate = upTo(1_450);
    await overlay.pass(48);
    expect(here.report()).toMatchObject([{ state: 'small' }]);
    expect(overlay.reported).toEqual([]);
  });

  it('does not treat a single lost frame as too large', async () => {
    let sized = 0;
    overlay.fate = (frame) => {
      if (frame.length > 1_352) return null;
      if (frame.length > 64 && decodeProbe(frame)?.kind === 'ask') sized += 1;
      return sized % 3 === 1 && frame.length > 64 ? null : frame;
    };
    await overlay.pass(60);
    expect(overlay.reported).toEqual([1_450]);
  });

  it('detects a path on which frames are changed, in either direction', async () => {
    overlay.fate = (frame) => {
      if (decodeProbe(frame)?.kind !== 'ask' || frame.length < 1_000) return frame;
      const changed = frame.slice();
      changed[700] = ~(changed[700] ?? 0);
      return changed;
    };
    await overlay.pass(6);
    expect(here.report()).toMatchObject([{ host: 'h2', state: 'damaged' }]);
  });

  it('reports a path as ok as soon as one full-size frame has returned', async () => {
    overlay.fate = () => null;
    await overlay.pass(6);
    overlay.fate = carries;
    await overlay.pass(1);
    expect(here.report()).toMatchObject([{ state: 'ok' }]);
  });

  it('does not probe hosts that are down or deleted networks', async () => {
    here.follow(share(['h1', 'h2'], ['h1']));
    await overlay.pass(5);
    expect(here.report()).toEqual([]);
    here.follow({ hosts: [], networks: [], endpoints: [] });
    await overlay.pass(1);
    expect(here.report()).toEqual([]);
  });

  it('reports the worst result among the networks shared with a host', async () => {
    for (const prober of [here, there])
      prober.follow(share(['h1', 'h2'], undefined, ['web', 'db']));
    await overlay.pass(2);
    there.follow(share(['h1', 'h2'], undefined, ['web']));
    await overlay.pass(8);
    expect(here.report()).toMatchObject([{ host: 'h2', network: 'db', state: 'none' }]);
  });

  it('opens its socket again after it had to close it', async () => {
    await overlay.pass(3);
    const before = overlay.opened.length;
    here.release('sk-100');
    await overlay.pass(4);
    expect(overlay.opened.length).toBe(before + 1);
    expect(here.report()).toMatchObject([{ state: 'ok' }]);
  });
});

describe('probe frame', () => {
  it('is decoded to what was encoded', () => {
    expect(decodeProbe(encodeProbe('answer', 0xffffffff, 1402))).toEqual({
      kind: 'answer',
      sequence: 0xffffffff,
      size: 1402,
      isIntact: true,
    });
  });

  it.each([
    ['no bytes', new Uint8Array(0)],
    ['other data', new Uint8Array(200)],
    ['a truncated probe', encodeProbe('ask', 1, 200).subarray(0, 150)],
  ])('is not decoded from %s', (_, bytes) => {
    expect(decodeProbe(bytes)).toBeNull();
  });

  it('detects a changed byte', () => {
    const bytes = encodeProbe('ask', 7, 300);
    bytes[299] = (bytes[299] ?? 0) ^ 1;
    expect(decodeProbe(bytes)?.isIntact).toBe(false);
  });
});
