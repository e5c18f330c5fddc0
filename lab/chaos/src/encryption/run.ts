// Checks P9 on real processes: turns encryption on under traffic, rotates the keys, stops the control plane, injects faults, and removes a
// host. Before that, the network is clear, which shows that the witness would find its marker and that its forged frames are valid.

import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { HostKey } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import { tunnelAddress } from '@skein/share';
import { Random } from '@skein/simulation';
import { lastingProblems } from '@skein/waiting';
import { nowMs } from '../clock';
import { lastLogged } from '../logs';
import { proof, sortedCounts, type Proof } from '../report';
import { inWorld, type ChaosOptions } from '../run';
import { faultKinds, Faults, tunnelOn, type Fault } from './faults';
import { hostIds, patienceMs, Scene } from './scene';
import { lossesIn, WitnessClient, witnessCommand } from './witness';

export interface EncryptionReport {
  readonly passed: boolean;
  readonly seed: number;
  readonly seconds: number;
  readonly faults: Readonly<Record<string, number>>;
  /** By fault: the longest time from its end until all paths worked again. */
  readonly recoveryMs: Readonly<Record<string, number>>;
  readonly proofs: readonly Proof[];
}

/** For the last answers, where none may be lost. */
const answerLimitMs = 4_000;
/** After the answer to its removal, a host may be heard for this long. */
const removalLimitMs = 2_000;
const controlPlane = ['nats', 'consensus-m1', 'ipam', 'registry', 'gateway'];

export function runEncryption(options: ChaosOptions): Promise<EncryptionReport> {
  const size = { hosts: hostIds.length, managers: 1, replicas: 1, apart: false };
  return inWorld({ ...options, size }, (world) =>
    new Run(options, world).execute().catch((thrown: unknown) => {
      // The logs are removed with the cluster.
      if (!options.signal.aborted)
        for (const line of lastLogged(world.dataDir)) options.fault(line);
      throw thrown;
    }),
  );
}

class Run {
  readonly #witness: WitnessClient;
  readonly #scene: Scene;
  readonly #faults: Faults;
  readonly #counts = new Map<string, number>();
  readonly #recoveryMs = new Map<string, number>();

  constructor(
    private readonly options: ChaosOptions,
    private readonly world: Stack,
  ) {
    this.#witness = new WitnessClient(world.places.startCommand(witnessCommand));
    this.#scene = new Scene(world, this.#witness);
    this.#faults = new Faults(world, this.#scene, options.home);
  }

  async execute(): Promise<EncryptionReport> {
    const { seed, seconds } = this.options;
    const [clear, secret] = [randomBytes(12).toString('hex'), randomBytes(12).toString('hex')];
    const proofs = [await this.#inClear(clear), await this.#turnOn()];
    await this.#witness.call('mark', secret);
    proofs.push(await this.#rotate(), await this.#withoutControlPlane());
    proofs.push(await this.#injectFaults(), await this.#removeHost());
    proofs.push(...(await this.#sightings(secret)));
    return {
      passed: proofs.every(({ held }) => held),
      seed,
      seconds,
      proofs,
      faults: sortedCounts(this.#counts),
      recoveryMs: sortedCounts(this.#recoveryMs),
    };
  }

  /** Returns the paths that still lose datagrams when the time is over. */
  #untilFlowing(): Promise<readonly string[]> {
    return lastingProblems(async () => lossesIn(await this.#witness.count(250)), patienceMs);
  }

  async #lossless(name: string, work: () => Promise<readonly string[]>): Promise<Proof> {
    const [problems, from] = [[] as string[], nowMs()];
    const counts = await this.#witness.count(answerLimitMs, async () =>
      problems.push(...(await work())),
    );
    const sent = counts.reduce((sum, [, each]) => sum + each.sent, 0);
    const evidence = `${sent} datagrams on ${counts.length} paths in ${Math.round(nowMs() - from)} ms`;
    return proof(name, evidence, [...problems, ...lossesIn(counts)]);
  }

  async #inClear(marker: string): Promise<Proof> {
    this.options.step('sending in a clear network');
    await this.#witness.call('mark', marker);
    await this.#scene.open();
    const losses = await this.#untilFlowing();
    if (losses.length > 0) throw new Error(`the clear network does not work: ${losses.join('; ')}`);
    // The hardest backup to restore: it has no keys, and its network is clear.
    if (this.options.seconds > 0) await this.#faults.takeBackup();
    const { inUnderlay, forgedDelivered } = await this.#witness.call('sightings', marker);
    return proof(
      'without encryption, the marker is seen and forged frames are delivered',
      `${inUnderlay} frames with the marker, ${forgedDelivered} forged frames delivered`,
      inUnderlay > 0 && forgedDelivered > 0 ? [] : ['the witness does not work'],
    );
  }

  #turnOn(): Promise<Proof> {
    this.options.step('turning encryption on');
    return this.#lossless('turning encryption on loses no packet', async () => {
      await this.#scene.ask('PATCH', '/v1/networks/secret', { encrypted: true });
      return lastingProblems(async () => {
        const { encryptedSince, encryptionStage } =
          await this.world.rest.get('/v1/networks/secret');
        return encryptedSince ? [] : [`it is still at ${JSON.stringify(encryptionStage)}`];
      }, patienceMs);
    });
  }

  async #keys(): Promise<HostKey[]> {
    return (await this.world.rest.get('/v1/host-keys')).keys;
  }

  /** Waits until each host has one key, and none of the old ones. */
  #untilRotated(old: readonly string[] = []): Promise<readonly string[]> {
    return lastingProblems(async () => {
      const keys = await this.#keys();
      const renewed = keys.filter(
        ({ publicKey, state }) => state === 'current' && !old.includes(publicKey),
      );
      return renewed.length === hostIds.length ? [] : [`not rotated: ${JSON.stringify(keys)}`];
    }, patienceMs);
  }

  #rotate(): Promise<Proof> {
    this.options.step('rotating all keys');
    return this.#lossless('a rotation of all keys loses no packet', async () => {
      const old = (await this.#keys()).map(({ publicKey }) => publicKey);
      await this.#faults.rotate(hostIds);
      return this.#untilRotated(old);
    });
  }

  async #withoutControlPlane(): Promise<Proof> {
    const { world, options } = this;
    options.step('stopping the control plane, and restarting an agent');
    const starts: Promise<unknown>[] = [];
    const start = (process: string) => starts.push(world.start(process).catch(() => undefined));
    return this.#lossless(
      'with the control plane dead, a restart of an agent loses no packet',
      async () => {
        await Promise.all([...controlPlane, 'agent-h2'].map((process) => world.kill(process)));
        start('agent-h2');
        await delay(options.seconds > 0 ? 10_000 : 2_000);
        for (const process of controlPlane) start(process);
        await Promise.all(starts);
        return this.#untilRegistered();
      },
    );
  }

  #untilRegistered(): Promise<readonly string[]> {
    return lastingProblems(async () => {
      const { hosts } = (await this.world.rest.get('/v1/hosts')) as {
        hosts: { id: string; state: string }[];
      };
      return hosts.flatMap(({ id, state }) => (state === 'up' ? [] : `${id} is ${state}`));
    }, patienceMs);
  }

  *#nextFaults(): Generator<Fault> {
    const random = new Random(this.options.seed);
    // Even the shortest run has this one.
    yield { kind: 'flush all rules and kill the tunnel', host: 'h2', deadMs: 500 };
    for (;;) {
      for (const kind of random.shuffle(faultKinds)) {
        const deadMs = random.chance(0.7) ? random.between(200, 4_000) : 0;
        yield { kind, host: random.pick(hostIds), deadMs };
      }
    }
  }

  async #injectFaults(): Promise<Proof> {
    const { step, fault: report, at, seconds } = this.options;
    step('injecting faults');
    const from = nowMs();
    const problems: string[] = [];
    let injected = 0;
    for (const fault of this.#nextFaults()) {
      const { kind, host, deadMs } = fault;
      report(`${host}: ${kind}${deadMs > 0 ? `, the agent is dead for ${deadMs} ms` : ''}`);
      await this.#faults.inject(fault);
      const endedAt = nowMs();
      if (kind === 'delete the tunnel namespace') await this.#faults.untilRebuilt(host);
      problems.push(
        ...(await this.#untilFlowing()).map((loss) => `after '${kind}' on ${host}: ${loss}`),
      );
      if (problems.length > 0) for (const line of lastLogged(this.world.dataDir)) report(line);
      const tookMs = Math.round(nowMs() - endedAt);
      this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
      this.#recoveryMs.set(kind, Math.max(tookMs, this.#recoveryMs.get(kind) ?? 0));
      injected += 1;
      const doneMs = nowMs() - from;
      if (doneMs >= seconds * 1_000 || problems.length > 0) break;
      at(doneMs, seconds * 1_000, `${injected} faults`);
    }
    return proof('traffic returns on all paths after each fault', `${injected} faults`, problems);
  }

  /** Its agent is dead, so h1 keeps its key, its peers and its rows, and goes on sending. */
  async #removeHost(): Promise<Proof> {
    const { world } = this;
    this.options.step('removing a host');
    // A fault may have begun a rotation, and the old key's address goes away when that ends.
    const unrotated = await this.#untilRotated();
    const { publicKey = '' } = (await this.#keys()).find(({ host }) => host === 'h2') ?? {};
    const address = tunnelAddress(publicKey);
    await world.kill('agent-h1');
    const isPeer = async (): Promise<boolean> =>
      (await world.run(['ping', '-c', '1', '-W', '1', address], tunnelOn('h1'))).code === 0;
    const wasPeer = await isPeer();
    await this.#scene.ask('DELETE', '/v1/hosts/h1');
    const removedAt = nowMs();
    let heardAt = removedAt;
    for (let isHeard = true; isHeard && heardAt - removedAt <= removalLimitMs;) {
      const counts = await this.#witness.count(100);
      isHeard = counts.some(([path, { arrived }]) => arrived > 0 && !path.startsWith('published'));
      if (isHeard) heardAt = nowMs();
    }
    const heardMs = Math.round(heardAt - removedAt);
    return proof(
      'a removed host is out at once',
      `heard for at most ${heardMs} ms after the answer`,
      [
        ...unrotated,
        ...(wasPeer ? [] : ['its tunnel did not work before']),
        ...(heardMs > removalLimitMs ? ['its datagrams are still delivered'] : []),
        ...((await isPeer()) ? ['its key is still accepted'] : []),
      ],
    );
  }

  async #sightings(marker: string): Promise<Proof[]> {
    const seen = await this.#witness.call('sightings', marker);
    const { frames, missed, carried, inUnderlay, forged, forgedDelivered } = seen;
    return [
      proof(
        'the underlay never has the marker',
        `${carried} datagrams carried it; ${frames} frames were searched`,
        [
          ...(inUnderlay > 0 ? [`${inUnderlay} frames had it`] : []),
          ...(missed > 0 ? [`the capture missed ${missed} frames`] : []),
        ],
      ),
      proof(
        "a clear frame from a member's address is never delivered",
        `${forged} were sent`,
        forgedDelivered > 0 ? [`${forgedDelivered} were delivered`] : [],
      ),
    ];
  }
}
