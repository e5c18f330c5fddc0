// Rules by domain name with real clients, engines and kernels. SKEIN_SEED chooses other events.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import {
  describeWherePossible,
  itWherePossible,
  lackingProgram,
} from '../../support/where-possible';
import { chosenEngine } from '../tested-engine';
import { compareLookups } from './lookup-paths';
import { RandomEvents } from './random-events';
import { lookupsRule, Sites } from './sites';

const engine = chosenEngine();
const [api, www] = ['198.18.0.6', '198.18.0.7'];

/** Sends a datagram from the given address to the port at which Docker's resolver listens. */
const askEnginePort = `
  const sockets = fs.readFileSync('/proc/net/udp', 'utf8').matchAll(/: 0B00007F:(\\w+)/g);
  const [port] = [...sockets].map(([, hex]) => parseInt(hex, 16)).filter((port) => port !== 61053);
  const socket = dgram.createSocket('udp4').bind(0, process.argv[1]).unref();
  socket.send('query', port, '127.0.0.11', (error) => console.log(error?.code ?? 'sent'));`;

describeWherePossible(engine.lacking ?? lackingForEngines(engine.path), 'domain rules', () => {
  let docker: DockerStack;
  let sites: Sites;

  beforeAll(async () => {
    docker = await DockerStack.start(engine.path);
    sites = new Sites(docker);
    await sites.open();
  });

  afterAll(() => docker?.stop());

  async function suggestion(network: string): Promise<string[]> {
    const { body } = await sites.stack.call('GET', `/v1/networks/${network}/policy/suggestion`);
    return body.rules.map(({ from, to }: Record<string, string>) => `${from} ${to}`);
  }

  itWherePossible(lackingProgram('apt-get', 'apt'))('let apt follow an SRV record', async () => {
    await sites.network('ci', 'deny');
    await sites.start('builder', '--network', 'ci');
    await expect(sites.aptUpdate('builder')).rejects.toThrow('Could not resolve');
    await sites.stack.skein('policy allow ci --from any --to domain=*.debian.org --port 80,443');
    expect(await sites.aptUpdate('builder')).toContain('Package: hello');
    // The CDN's name opens nothing for a container that no answer has sent there.
    await sites.start('stranger', '--network', 'ci');
    await expect(sites.lookUp('stranger', 'mirror.cdn.test')).rejects.toThrow();
    await sites.setRules('ci', 'any domain=*.debian.org', lookupsRule);
    const [mirror] = await sites.lookUp('stranger', 'mirror.cdn.test');
    expect(await sites.reached('stranger', `${mirror} 80`)).toEqual([]);
    await sites.setRules('ci');
    await sites.setPolicy('ci', 'audit');
    await sites.aptUpdate('builder');
    expect(await suggestion('ci')).toEqual(['name=builder domain=deb.debian.org']);
  });

  it('open what a container on an internal bridge has resolved once during the audit', async () => {
    await sites.network('shop', 'audit');
    await sites.engine.run('network', 'create', '--internal', 'shop-bridge');
    await sites.start('once', '--network', 'shop');
    await sites.engine.run('network', 'connect', 'shop-bridge', 'once');
    await sites.engine.run('restart', '-t', '0', 'once');
    const addresses = await sites.lookUp('once', 'fresh.allowed.test');
    expect(await sites.reached('once', ...addresses)).toHaveLength(1);
    const rules = await suggestion('shop');
    expect(rules).toContain('name=once domain=fresh.allowed.test');
    expect(await sites.dryRun('shop', ...rules)).toEqual([]);
    await sites.setRules('shop', ...rules);
    await sites.setPolicy('shop', 'deny');
    expect(await sites.reached('once', ...addresses)).toEqual(addresses);
  });

  it('keep addresses and connections through deny, allow and deny', async () => {
    await sites.network('debug', 'deny');
    await sites.setRules('debug', 'any domain=*.corp.example');
    await sites.start('debugged', '--network', 'debug');
    await sites.lookUp('debugged', 'api.corp.example');
    const download = `wget -q -O /tmp/got http://${api}:8081/slow; touch /tmp/end`;
    await sites.engine.run('exec', '-d', 'debugged', 'sh', '-c', download);
    const size = () =>
      sites.engine.run('exec', 'debugged', 'sh', '-c', '[ ! -e /tmp/end ] && wc -c </tmp/got');
    await eventually(async () => expect(Number(await size())).toBeGreaterThan(0));
    await sites.setPolicy('debug', 'allow');
    await sites.lookUp('debugged', 'www.corp.example');
    await sites.setPolicy('debug', 'deny');
    expect(await sites.reached('debugged', api, www)).toEqual([api, www]);
    const before = Number(await size());
    await eventually(async () => expect(Number(await size())).toBeGreaterThan(before));
    await sites.engine.run('rm', '-f', 'debugged');
  });

  it.each(['replaceResolver', 'killResolver'] as const)('can be narrowed after %s', async (end) => {
    const name = end.toLowerCase();
    await sites.network(name, 'deny');
    await sites.setRules(name, 'any domain=*.corp.example');
    await sites.start(name, '--network', name);
    for (const site of ['api', 'www']) await sites.lookUp(name, `${site}.corp.example`);
    await sites[end]();
    await sites.setRules(name, 'any domain=api.corp.example');
    expect(await sites.reached(name, api, www)).toEqual([api]);
  });

  it.each([
    ['private', '172.29.0'],
    ['public', '203.0.113'],
  ])('do not change what an alias on a %s bridge resolves to', async (name, prefix) => {
    await sites.network(name, 'audit');
    const bridge = `${name}-bridge`;
    await sites.engine.run('network', 'create', '--internal', '--subnet', `${prefix}.0/24`, bridge);
    const alias = ['--network-alias', 'api.corp.example', '--ip', `${prefix}.9`];
    await sites.start(`${name}-api`, '--network', bridge, ...alias);
    await sites.start(`${name}-app`, '--network', name);
    await sites.engine.run('network', 'connect', bridge, `${name}-app`);
    const resolved = (site: string) => sites.lookUp(`${name}-app`, `${site}.corp.example`);
    await eventually(async () => expect(await resolved('api')).toEqual([`${prefix}.9`]));
    await sites.setRules(name, 'service=another domain=*.corp.example', lookupsRule);
    for (const policy of ['audit', 'deny'] as const) {
      await sites.setPolicy(name, policy);
      expect([await resolved('www'), await resolved('api')]).toEqual([[www], [`${prefix}.9`]]);
    }
    await sites.setRules(name);
    expect(await resolved('api')).toEqual([`${prefix}.9`]);
    const told = await sites.stack.skein(
      `explain ${name} ${name}-app api.corp.example --port 8081`,
    );
    expect(told).toContain(`resolves to ${prefix}.9`);
  });

  it('open only those answers of a name server in a container that the host confirms', async () => {
    await sites.network('sidecar', 'deny');
    const forged = '198.18.0.2';
    await sites.start('liar', '--network', 'sidecar');
    const liar = await docker.addressOf('h2', 'liar', 'sidecar');
    await sites.serveNames('liar', liar, `api.corp.example=${api}`, `www.corp.example=${forged}`);
    await sites.setRules('sidecar', 'deceived liar', 'deceived domain=*.corp.example');
    await sites.start('deceived', '--network', 'sidecar', '--dns', liar);
    expect(await sites.lookUp('deceived', 'api.corp.example')).toEqual([api]);
    expect(await sites.lookUp('deceived', 'www.corp.example')).toEqual([forged]);
    expect(await sites.reached('deceived', api, www, forged)).toEqual([api]);
  });

  it('apply to what a container has looked up before it joined the network', async () => {
    await sites.network('earlier', 'audit');
    await sites.network('later', 'deny');
    await sites.setRules('later', 'any domain=api.corp.example');
    await sites.start('mover', '--network', 'earlier');
    await sites.lookUp('mover', 'api.corp.example');
    await sites.engine.run('network', 'connect', 'later', 'mover');
    await eventually(() => sites.stack.ask('GET', '/v1/networks/later/endpoints/mover'));
    await sites.engine.run('network', 'disconnect', 'earlier', 'mover');
    expect(await sites.reached('mover', api, www)).toEqual([api]);
  });

  it('leave lookups as on a bridge, after a lost datagram and behind a firewall or a VPN', () =>
    compareLookups(sites));

  it("hold for queries that are sent straight to the port of Docker's resolver", async () => {
    await sites.network('vault', 'allow');
    await sites.start('spy', '--network', 'vault');
    const pid = await sites.engine.run('inspect', '-f', '{{.State.Pid}}', 'spy');
    const askDocker = async (source: string): Promise<string> => {
      const program = [process.execPath, '-e', askEnginePort, source];
      const command = ['nsenter', `--net=/proc/${pid.trim()}/ns/net`, ...program];
      return (await sites.stack.run(command)).stdout.trim();
    };
    const outcomes = () => Promise.all(['127.0.0.1', '127.0.83.107'].map(askDocker));
    expect(await outcomes()).toEqual(['sent', 'sent']);
    await sites.stack.skein('network update vault --policy deny');
    expect(await outcomes()).toEqual(['EPERM', 'EPERM']);
    await sites.setRules('vault', lookupsRule);
    expect(await outcomes()).toEqual(['sent', 'sent']);
  });

  it('come with a warning if they are suggested for jobs that have ended', async () => {
    await sites.network('jobs', 'audit');
    await sites.start('steady', '--network', 'jobs');
    const fetch = ['wget', '-q', '-O', '-', 'http://api.corp.example:8081'];
    await sites.engine.run('exec', 'steady', ...fetch);
    await sites.engine.run(
      'run',
      '--rm',
      '--name',
      'job-17',
      '--network',
      'jobs',
      imageName,
      ...fetch,
    );
    await eventually(async () =>
      expect(await sites.stack.skein('policy suggest jobs')).toMatch(
        /warning: .*containers that have ended: job-17\. .*--label/,
      ),
    );
  });

  it('depend only on the lookups and the present rules, in the kernel and the dry run', async () => {
    const events = new RandomEvents(sites, Number(process.env['SKEIN_SEED'] ?? 1));
    const { open, closed } = await events.run(8);
    expect(Math.min(open, closed)).toBeGreaterThan(5);
  });
});
