// export, diff and apply for files that can be applied. refused-plans.test.ts has the others.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { errorCodes, SkeinError } from '@skein/contracts';
import { isChosen } from '@skein/share';
import * as fc from 'fast-check';
import { settled } from '../../../../libs/registry/test/records';
import { context, features } from '../../../../libs/registry/test/world';
import {
  applied,
  differences,
  everything,
  exported,
  gateway,
  hostIds,
  labeledContainer,
  matching,
  revision,
  saved,
  startAnew,
  startContainer,
  useCluster,
  wiki,
  world,
} from '../../test/applied-cluster';
import {
  configurations,
  openPaths,
  populations,
  type Population,
} from '../../test/random-configuration';
import { apply } from './apply';

useCluster();

describe('for pairs of random configurations', () => {
  const settings = { seed: Number(process.env['SKEIN_SEED'] ?? 1), endOnFailure: true };
  const numRuns = Number(process.env['SKEIN_RUNS'] ?? 8);

  /** Applies a file, and fails each run at its second write. Returns what was open in between. */
  async function applyStepByStep(file: string | object): Promise<Set<string>[]> {
    const states: Set<string>[] = [];
    for (let isDone = false; !isDone;) {
      let writes = 0;
      gateway.beforeWrite = () => {
        if ((writes += 1) > 1) throw new SkeinError('unavailable', 'Cut off');
      };
      isDone = await applied(file, everything).then(
        () => true,
        (thrown: SkeinError) => {
          expect(thrown.message).toMatch(/Cut off$/);
          expect(thrown.facts['progress']).toMatch(/^1 of \d+ steps are done/);
          return false;
        },
      );
      states.push(openPaths(world));
    }
    gateway.beforeWrite = () => undefined;
    return states;
  }

  it('apply reaches the second, also if it is stopped at each step, and opens nothing else', () =>
    fc.assert(
      fc.asyncProperty(configurations, configurations, async (first, second) => {
        await startAnew();
        await applied(first, everything);
        const [before, start] = [openPaths(world), await exported()];
        expect(await applied(second, everything)).not.toContain('not needed');
        const [after, result] = [openPaths(world), await exported()];
        expect(await differences(second, true)).toEqual(matching);
        const written = await revision();
        expect(await applied(second, everything)).toBe(matching.text);
        expect(await revision()).toBe(written);

        await startAnew();
        await applied(start);
        expect(await exported()).toBe(start);
        for (const open of await applyStepByStep(second))
          expect([...open].filter((path) => !before.has(path) && !after.has(path))).toEqual([]);
        expect(await exported()).toBe(result);
      }),
      { ...settings, numRuns },
    ));

  /** Starts containers where the cluster lets them, and then lets hosts fail. */
  async function populate({ containers, hosts }: Population): Promise<void> {
    for (const { network, host, service, port } of containers) {
      if (!isChosen(world.view.network(network)!, world.view.host(host)!)) continue;
      await startContainer(network, host);
      const labels = port === undefined ? {} : { 'skein.publish': `${port}:80` };
      await world.attach(network, host, { service, labels });
    }
    for (const [host, { lacks, underlayMtu, isDown }] of Object.entries(hosts)) {
      await world.host(host, { features: features.filter((name) => name !== lacks), underlayMtu });
      if (isDown) await world.domain.registry.takeDown([{ host, reason: 'silent' }]);
    }
    await world.domain.portLabels.settle();
  }

  it('no step is refused that diff has accepted, with containers, labels and failing hosts', async () => {
    const verdicts = new Set<unknown>();
    const check = async (first: object, population: Population, second: object) => {
      await startAnew();
      world.askAgent = (async () => ({ unreached: [], flows: [], since: 1, missed: 0 })) as never;
      await applied(first, everything);
      await populate(population);
      const written = await revision();
      const code = await differences(second, true).then(
        (result) => result.code,
        (thrown: SkeinError) => errorCodes[thrown.code].exit,
      );
      expect(await revision()).toBe(written);
      verdicts.add(code);
      gateway.beforeWrite = () => world.domain.portLabels.settle();
      const isDown = Object.values(population.hosts).some((host) => host.isDown);
      const outcome = await applied(second, { ...everything, ...(isDown && { wait: 200 }) }).then(
        () => 'done',
        (thrown: SkeinError) => `${thrown.code}: ${thrown.message}`,
      );
      if (code === 2) return expect(await revision()).toBe(written);
      // Turning encryption off waits for a host that is down.
      expect(outcome).toMatch(isDown ? /^(done|deadline_exceeded)/ : /^done/);
    };
    const property = fc.asyncProperty(configurations, populations, configurations, check);
    await fc.assert(property, { ...settings, numRuns: 2 * numRuns });
    expect(verdicts).toEqual(new Set([2, 4]));
  });
});

const shop = `networks:
  shop:
    subnets: [10.1.0.0/24]
    policy: deny
    encrypted: true
    labels: { hosts: 'trusted:zone' }
    rules:
      - { name: sql, from: web, to: db, ports: [5432] }
    declared-services:
      web: { check: 'tcp:80', publish: [{ port: 8080, hosts: role=edge }] }
`;

describe('a protection', () => {
  beforeEach(async () => void (await applied(shop)));

  it.each([
    ['policy: deny', 'policy: audit'],
    ['encrypted: true', 'encrypted: no'],
    ['encrypted: true', 'outbound: yes'],
    ["hosts: 'trusted:zone'", ''],
    [', ports: [5432]', ''],
    [', hosts: role=edge', ''],
    [/ {6}web: .*/, '      {}'],
    [/^[^]*/, 'networks: {}'],
  ])('does not end unasked if %s becomes "%s"', async (line, replacement) => {
    const written = await revision();
    const file = shop.replace(line, replacement);
    await expect(applied(file, { prune: true })).rejects.toThrow('add --yes');
    expect(await revision()).toBe(written);
    expect(await differences(file, true)).toEqual({
      code: 4,
      text: expect.stringContaining(' ! '),
    });
  });

  it('stays if its line is missing, even with --yes', async () => {
    expect(await applied('networks:\n  shop:\n')).toBe(matching.text);
    await expect(applied('# nothing', everything)).rejects.toThrow('is empty');
    await expect(applied('{}', everything)).rejects.toThrow('has no `networks`');
  });

  it('is seen to end when a host gets its first trusted label after the export', async () => {
    const file = await exported();
    await world.host('h3', { features });
    expect(await differences(file)).toEqual(matching);
    await applied('hosts: {h3: {labels: {zone: a}}}');
    expect(await differences(file)).toEqual({
      code: 4,
      text: expect.stringContaining('host h3: change labels\n   - label zone: a'),
    });
    await applied(file);
    expect(await exported()).toBe(file);
  });

  it.each([
    ['policy: deny', 'policy: audit', 'deny → audit  ! allows more than before'],
    [', ports: [5432]', '', '  ! allows connections'],
    [', hosts: role=edge', '', '  ! opens a port'],
    ["'trusted:zone'", "'trusted:rack'", '  ! may let more hosts in'],
  ])('is named in the plan if %s becomes "%s"', async (line, replacement, warning) => {
    expect((await differences(shop.replace(line, replacement))).text).toContain(warning);
  });

  const rack = 'hosts: {h1: {labels: {rack: 1}}}';
  const demands = [
    "networks: {vault: {labels: {hosts: 'trusted:rack=1'}}}",
    "networks: {blog: {declared-services: {web: {publish: [{port: 81, hosts: 'trusted:rack'}]}}}}",
  ];
  const trustWarning = '+ label rack: 1  ! a network or a port trusts hosts with this label';

  it('does not end with a label of a host that nothing demands', async () => {
    expect(await applied(rack, {})).toContain('+ label rack: 1\n');
  });

  it.each(demands)('ends with a label of a host if the cluster has %s', async (demand) => {
    await applied(demand);
    expect((await differences(rack)).text).toContain(trustWarning);
    await expect(applied(rack, {})).rejects.toThrow('add --yes');
  });

  it.each(demands)('ends with a label of a host if the file has %s', async (demand) => {
    expect((await differences(`${rack}\n${demand}`)).text).toContain(trustWarning);
  });

  it('is added without a question', async () => {
    const file = 'networks: { blog: { policy: deny, rules: [{ from: a, to: b }] } }';
    expect(await applied(file, {})).toContain('✔ 2/2 network blog: set rules');
  });
});

describe('apply of many networks', () => {
  const names = Array.from({ length: 40 }, (_, at) => `project-${at}`);
  const settings = { policy: 'deny', rules: [{ from: 'web', to: 'db' }] };
  const file = { networks: Object.fromEntries(names.map((name) => [name, settings])) };
  const networkCount = (): number => world.view.state.networks().length;

  it('sets no rules before all networks exist', async () => {
    const counts: number[] = [];
    gateway.beforeWrite = () => void counts.push(networkCount());
    await applied(file);
    // The second creation was sent before the first had ended.
    expect(counts[1]).toBe(0);
    expect(counts.slice(40)).toEqual(names.map(() => 40));
    expect(await differences(file)).toEqual(matching);
  });

  it('counts the steps that ran beside a failed one, and starts no more', async () => {
    let writes = 0;
    gateway.beforeWrite = () => {
      if ((writes += 1) === 2) throw new SkeinError('unavailable', 'Cut off');
    };
    const { facts } = (await applied(file).catch((thrown: unknown) => thrown)) as SkeinError;
    expect(writes).toBeLessThan(10);
    expect(networkCount()).toBe(writes - 1);
    expect(facts['progress']).toMatch(new RegExp(`^${writes - 1} of 80 steps are done`));
  });

  it('slows down to one step at a time before a rate limit stops it', async () => {
    let refusals = 0;
    const refuse = (most: number) => () => {
      if ((refusals += 1) <= most) throw new SkeinError('overloaded', 'Rate limit exceeded');
    };
    gateway.beforeWrite = refuse(Infinity);
    await expect(applied(file)).rejects.toThrow('Rate limit exceeded');
    gateway.beforeWrite = refuse(refusals + 3);
    await applied(file);
    expect(await differences(file)).toEqual(matching);
  });
});

describe('apply', () => {
  it.each([
    ['networks: {shop: {subnets: 10.2.0.0/24}}', 'has the subnet 10.1.0.0/24, which cannot change'],
    ['networks: {shop: {subnets: {subnet: 10.1.0.0/24, gateway: 10.1.0.9}}}', 'the gateway'],
    ['networks: {shop: {internal: true}}', 'has `internal: false`, which cannot change'],
    ['networks: {b: {subnets: 10.1.0.0/16}}', 'overlaps 10.1.0.0/24 of network shop'],
    ['networks: {b: {declared-services: {a: {publish: 8080}}}}', 'Port 8080:8080/tcp is taken'],
    ['networks: {b: {internal: true, outbound: true}}', 'both internal and outbound'],
    ['networks: {shop: {rules: [{from: a, to: 10.1.0.7}]}}', 'is inside network shop'],
    ['networks: {shop: {rules: [{from: a, to: b, ports: http}]}}', "Invalid port 'http'"],
    ['networks: {shop: {routes: {0.0.0.0/0: vpn}}}', 'a default route of their own'],
    ['networks: {10: {}}', "'10' is a number"],
    ['networks: {b: {labels: {skein.docker-network: b}}}', 'Only Skein sets the label'],
    ['hosts: {"*": {labels: {zone: a}}}', 'would trust every host that joins'],
    ['hosts: {h9: {labels: {}}}', "Host 'h9' not found"],
  ])('refuses %s before its first change', async (line, reason) => {
    await applied(shop);
    const written = await revision();
    const failed = applied(`defaults: {flows: true}\n${line}`);
    await expect(failed).rejects.toThrow(reason);
    await expect(failed).rejects.toThrow(', line 2: ');
    expect(await revision()).toBe(written);
  });

  it.each([
    ['before an earlier step', 1],
    ['between its read and its write', 2],
  ])('does not overwrite a rule that is added %s', async (_when, write) => {
    await applied(shop);
    let writes = 0;
    gateway.beforeWrite = async () => {
      if ((writes += 1) !== write) return;
      const allow = { name: 'foreign', from: 'a', to: 'b' };
      await world.domain.policies.change({ network: 'shop', allow, waitMs: 0 }, context());
    };
    const failed = applied('networks: {shop: {flows: true, rules: []}}');
    await expect(failed).rejects.toThrow('Somebody has changed the network shop since the plan');
    expect(await exported()).toContain('name: foreign');
  });

  it('refuses a step for which the hosts lack a feature, and takes it once they have it', async () => {
    const withoutPorts = features.filter((feature) => feature !== 'ports');
    for (const id of hostIds) await world.host(id, { features: withoutPorts });
    const written = await revision();
    const file = 'networks:\n  shop:\n    declared-services:\n      web: {publish: 8080}';
    await expect(applied(file)).rejects.toMatchObject({
      code: 'feature_missing',
      message: expect.stringMatching(/, line 4: Hosts h1, h2 lack the feature ports/),
    });
    expect(await revision()).toBe(written);
    for (const id of hostIds) await world.host(id, { features });
    expect(await applied(file)).toContain('✔ 3/3 network shop: publish');
    expect(await differences(file)).toEqual(matching);
  });

  it('keeps a port open if a label holds the port that should replace it', async () => {
    await applied(wiki(9090));
    await labeledContainer('8080:80');
    const written = await revision();
    await expect(applied(wiki(8080))).rejects.toThrow('service web of network blog has 8080');
    expect(await revision()).toBe(written);
  });

  it('moves a port to another service, and not to a label that was refused', async () => {
    await applied(wiki(9090));
    await labeledContainer('9090:80');
    const moved = wiki(9090).replace('wiki', 'docs');
    await applied(moved);
    await world.domain.portLabels.settle();
    expect(await differences(moved)).toEqual(matching);
  });

  it('judges a step after the stages of encryption that come before it', async () => {
    await applied('networks: {shop: {encrypted: true}}');
    await world.attach('shop', 'h1', { name: 'web' });
    await expect(applied('networks: {shop: {mtu: 1450}}')).rejects.toThrow('is too large');
    await applied('networks: {shop: {mtu: 1450, encrypted: false}}');
    expect(world.view.network('shop')).toMatchObject({ mtu: 1_450, encrypted: false });
  });

  it('counts on a host to give back its spares, and asks for them only in the real step', async () => {
    await applied('networks: {shop: {spares: 2}}');
    await world.host('h1', { features });
    const { ownEndpoints, spares } = world.domain;
    const detach = (endpointId: string) =>
      ownEndpoints.detach({ host: 'h1', network: 'shop', endpointId, waitMs: 300 }, context());
    world.askAgent = (async (_: unknown, { endpointId }: { endpointId: string }) => {
      await detach(endpointId);
      return { isReleased: true };
    }) as never;
    await startContainer('shop', 'h1');
    while (await spares.settle()) await settled();
    for (const { id } of [...world.view.state.endpoints()]) await detach(id);
    const file = 'networks: {shop: {labels: {hosts: role=edge}}}';
    expect((await differences(file)).code).toBe(4);
    expect([...world.view.state.allKept()]).toHaveLength(2);
    await applied(file);
    expect([...world.view.state.allKept()]).toEqual([]);
  });

  it('refuses before its first change a step that the token does not allow', async () => {
    const file = [saved('backup-schedule: {keep: 99}')];
    const failed = apply(gateway.session('operator'), { file, yes: true });
    await expect(failed).rejects.toThrow("line 1: Permission denied: requires the role 'admin'");
  });

  it('adds subnets, and gives the pools only what the file does not name', async () => {
    await applied(`networks:
      pooled: {ipv4: true, ipv6: true}
      copy: {subnets: 10.0.0.0/24, allow-overlap: true}
      own: {vni: 7, subnets: {subnet: 10.0.0.0/24, gateway: 10.0.0.9, reserve: {nas: 10.0.0.5}}}`);
    await applied('networks: {own: {subnets: [10.0.0.0/24, 10.7.0.0/24]}}');
    const text = await exported();
    expect(text).toMatch(/^# An export does not have:\n# - tokens: they are secrets\n/);
    expect(text).toMatch(/gateway: "10.0.0.9"[^]*- 10.7.0.0\/24[^]*vni: 7[^]*\[10.0.1.0\/24, fd53/);
    await startAnew();
    await applied(text);
    expect(await exported()).toBe(text);
  });
});
