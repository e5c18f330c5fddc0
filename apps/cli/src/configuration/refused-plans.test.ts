// diff and apply for files that the managers refuse, or that a host cannot follow.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { networkSpecSchema } from '@skein/contracts';
import { context } from '../../../../libs/registry/test/world';
import {
  applied,
  differences,
  everything,
  exported,
  gateway,
  labeledContainer,
  matching,
  revision,
  startContainer,
  useCluster,
  wiki,
  world,
} from '../../test/applied-cluster';

useCluster();

describe('diff', () => {
  it('ends with 4 for changes, and with 2 and the code of the refusal for a bad file', async () => {
    const file = (subnet: string) =>
      `networks: {a: {subnets: 10.9.0.0/24}, b: {subnets: ${subnet}}}`;
    expect((await differences(file('10.9.1.0/24'))).code).toBe(4);
    expect(await differences(file('10.9.0.0/24'))).toEqual({
      code: 2,
      text: expect.stringMatching(/overlaps[^]*subnet_overlap/),
    });
  });

  it('ends with 4 while --prune leaves a network that the file does not name', async () => {
    await labeledContainer('80');
    expect(await differences('networks: {}')).toEqual(matching);
    expect((await differences('networks: {}', true)).code).toBe(4);
    expect(await applied('networks: {}', everything)).toContain('still has 1 network that');
  });
});

describe('the check of a plan', () => {
  it.each([
    ['DELETE', '/v1/hosts/h1'],
    ['POST', '/v1/hosts/h1:drain'],
    ['POST', '/v1/tokens'],
    ['POST', '/v1/networks?force=true'],
  ])('refuses %s %s, and keeps nothing of the requests before it', async (method, path) => {
    const written = await revision();
    const requests = [
      { method: 'POST', path: '/v1/networks', body: { name: 'shop' } },
      { method: 'PATCH', path: '/v1/cluster/backup-schedule', body: { keep: 0 } },
      { method, path },
    ];
    const { api } = gateway.session('viewer');
    const { refusal } = await api.post('/v1/configuration:check', { requests });
    expect(refusal).toMatchObject({ request: 2, code: 'invalid_request' });
    expect(await revision()).toBe(written);
  });
});

describe('a host that cannot follow', () => {
  const denying = 'networks: {office: {policy: deny, declared-services: {wiki: {publish: 80}}}}';
  const isPublished = async () => (await exported()).includes('publish:');
  beforeEach(async () => {
    await applied('networks: {office: {}}');
    await world.attach('office', 'h1', { name: 'wiki-1', service: 'wiki' });
  });

  it('fails every apply for as long as a port of the file is in use there', async () => {
    const serviceId = `${world.view.network('office')!.id}/wiki`;
    world.agent('h1').faults = [{ vni: 0, serviceId, code: 'port_in_use', message: 'old has 81' }];
    const message = 'Host h1 cannot follow: old has 81 (network office)';
    await expect(applied(wiki(81))).rejects.toMatchObject({ code: 'program_failed', message });
    await expect(applied(wiki(81))).rejects.toMatchObject({ code: 'program_failed', message });
    expect((await differences(wiki(81))).text).toContain(message);
    world.agent('h1').faults = [];
    expect(await applied(wiki(82))).toContain('the cluster matches the file');
  });

  it('stops apply before a port opens if it fails to program the policy', async () => {
    const { vni } = world.view.network('office')!;
    world.agent('h1').faults = [{ vni, code: 'program_failed', message: 'no nftables' }];
    await expect(applied(denying)).rejects.toMatchObject({
      message: expect.stringContaining('Host h1 cannot follow: no nftables'),
      facts: { progress: expect.stringMatching(/^1 of 4 steps are done/) },
    });
    expect(await isPublished()).toBe(false);
  });

  it('stops apply if it is up and silent, but not once it is down', async () => {
    world.agent('h1').program = () => new Promise(() => undefined) as never;
    const options = { yes: true, wait: 20 };
    await expect(applied(denying, options)).rejects.toThrow('Not confirmed within 20 ms by h1');
    expect(await isPublished()).toBe(false);
    await world.domain.registry.takeDown([{ host: 'h1', reason: 'silent' }]);
    const audited = denying.replace('deny', 'audit');
    expect(await applied(audited)).toContain('Not confirmed by h1');
    expect((await differences(audited)).text).toContain('may still follow older rules: h1');
  });
});

describe('a network of Compose', () => {
  const labels = { 'skein.docker-network': 'shop_front' };
  const spec = networkSpecSchema.parse({ name: 'shop-front', labels });
  const file = 'networks: {shop_front: {policy: audit, labels: {}, declared-services: {}}}';
  const composeUp = () => gateway.session().api.post('/v1/networks', spec);

  it('is neither exported nor pruned until an operator changes it, and keeps its label', async () => {
    await composeUp();
    expect(await exported()).toContain('networks: {}\nleft out, since only Compose has set them');
    expect(await differences('networks: {}', true)).toEqual(matching);
    await applied(file, {});
    expect(await exported()).toMatch(/shop-front:[^]*policy: audit[^]*labels: \{\}/);
    expect(world.view.network('shop-front')?.labels).toEqual(labels);
  });

  it('can be named before its first up', async () => {
    await applied(file, {});
    const { declaredNetworks } = world.domain;
    const { network } = await declaredNetworks.declare({ host: 'h1', network: spec }, context());
    expect(network.policy).toBe('audit');
  });

  /** Does on h1 what `up` does with these `driver_opts`. */
  async function upWith(options: object) {
    const declaration = { host: 'h1', network: { ...spec, ...options } };
    await world.domain.declaredNetworks.declare(declaration, context());
    await startContainer('shop-front', 'h1');
  }

  it.each([
    ['Compose', { ...spec, multicast: true }],
    ['an operator', { name: spec.name, multicast: true }],
  ])('refuses a file that contradicts its driver_opts if %s has created it', async (_, network) => {
    await gateway.session().api.post('/v1/networks', network);
    await upWith({ multicast: true, outbound: false });
    for (const option of ['multicast: false', 'outbound: true']) {
      const failed = applied(`networks: {shop_front: {${option}}}`);
      await expect(failed).rejects.toThrow('line 1: The driver_opts of a project on h1 set');
    }
    await applied('networks: {shop_front: {multicast: true, flows: true}}');
    // The error's advice.
    const { api } = gateway.session();
    await api.patch('/v1/networks/{network}', { outbound: true }, { network: 'shop-front' });
    expect(await differences('networks: {shop_front: {outbound: true}}')).toEqual(matching);
  });

  it('starts after a file that came first only if that has its driver_opts', async () => {
    await applied(file);
    await expect(upWith({ multicast: true })).rejects.toThrow('has multicast false, not true');
    await applied('networks: {shop_front: {multicast: true}}');
    await upWith({ multicast: true });
  });

  it('keeps its containers and the settings of their labels', async () => {
    const { id } = await composeUp();
    const labels = { 'skein.publish': '80', 'skein.service.affinity': 'client' };
    await world.attach(id, 'h1', { name: 'web-1', service: 'web', labels });
    await world.domain.portLabels.settle();
    await applied('networks: {shop-front: {declared-services: {web: {address: on, publish: 81}}}}');
    expect(await exported()).toMatch(/web:\n +address: true\n +publish: \[81:81\/tcp\]\n {4}\w/);
    await applied(file);
    expect(await exported()).toContain('declared-services: {}');
    expect(await applied('networks: {}', everything)).toContain('Not pruned');
    const web = await world.domain.services.get({ network: id, service: 'web' }, context());
    expect(web).toMatchObject({ live: 1, publishing: { ports: [{ port: 80, fromLabel: true }] } });
    expect(web.declared).toBeUndefined();
  });

  it('has its refused flows listed before its rules change, but not for a viewer', async () => {
    const { id } = await composeUp();
    await applied(file);
    await world.attach(id, 'h1', { name: 'web-1', service: 'web' });
    const peers = { from: { kind: 'host', name: 'host' }, to: { kind: 'service', name: 'web' } };
    const flow = { ...peers, protocol: 'tcp', port: 22, verdict: 'allowed', count: 1 };
    const flows = [{ ...flow, firstAt: 1, lastAt: 1 }];
    world.askAgent = (async () => ({ flows, since: 1, missed: 0 })) as never;
    const stricter = 'networks: {shop-front: {rules: [{from: host, to: web, ports: 80}]}}';
    expect((await differences(stricter)).text).toContain(
      "Only an operator's token lists the flows",
    );
    expect(await applied(stricter)).toMatch(/not allowed by its rules:\n.*\nhost +web +22\/tcp/);
  });
});
