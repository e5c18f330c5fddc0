// An internet beyond the host h2, with the name server and the web sites of `web-sites.mjs`, and a
// mirror for apt. All of it runs in the cluster's namespaces, and ends with the cluster.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { enginePaths, imageName, type DockerClient } from '@skein/docker-engines';
import type { DockerStack, Stack } from '@skein/harness';
import { agentNetnsPrefix, netnsOfContainer } from '@skein/local-cluster';
import { resolverSocket } from '@skein/names';
import { eventually } from '@skein/waiting';
import { home } from '../../support/skein-command';

const router = '192.0.2.201';
const sitePrefix = '198.18.0.0/15';
const socket = resolverSocket(undefined, agentNetnsPrefix('h2'));
const printResolverPid = `require('node:net').connect('${socket}').once('data', (line) => {
  console.log(/"pid":(\\d+)/.exec(line)[1]); process.exit() })`;
const mirroredPackage = 'Package: hello\nVersion: 1\nArchitecture: all\nFilename: hello.deb\n';

export type Policy = 'allow' | 'audit' | 'deny';

/** Lets each container look up all names, and opens none of the sites. */
export const lookupsRule = 'any 192.0.2.99/32';

export class Sites {
  readonly stack: Stack;
  readonly engine: DockerClient;
  #networkCount = 0;

  constructor(private readonly docker: DockerStack) {
    this.stack = docker.stack;
    this.engine = docker.engines.h2;
  }

  async open(): Promise<void> {
    const { dataDir, cluster } = this.stack;
    await cluster.control.call('addContainer', { name: 'sites' });
    mkdirSync(join(dataDir, 'mirror/debian'), { recursive: true });
    writeFileSync(join(dataDir, 'mirror/debian/Packages'), mirroredPackage);
    writeFileSync(join(dataDir, 'sites.conf'), `nameserver ${router}\n`);
    const netns = netnsOfContainer('sites');
    const program = `${process.execPath} ${join(home, 'lab/application/web-sites.mjs')}`;
    await this.stack.sh(`cd ${dataDir}
      ip link add to-sites type veth peer name eth0 netns ${netns}
      ip link set to-sites master underlay up
      ip -n ${netns} addr add ${router}/24 dev eth0; ip -n ${netns} link set eth0 up
      ip -n ${netns} route add local ${sitePrefix} dev lo
      ip -n host-h2 route add ${sitePrefix} via ${router}
      ip netns exec ${netns} busybox httpd -p 80 -h mirror >/dev/null 2>&1
      ip netns exec ${netns} ${program} ${router} >sites.log 2>&1 &
      until [ -s sites.log ]; do sleep 0.05; done; grep listening sites.log
      mount --bind sites.conf /etc/resolv.conf
      nsenter -m -t "$(cat ${enginePaths(dataDir, 'h2').pidFile})" \\
        mount --bind ${dataDir}/sites.conf /etc/resolv.conf`);
    await this.network('first', 'audit');
    await this.start('first', '--network', 'first');
    // The resolver needs a moment to notice the host's new name server.
    await eventually(() => this.engine.run('exec', 'first', 'nslookup', '-type=a', 'other.test.'));
  }

  async network(name: string, policy: Policy): Promise<void> {
    const subnet = `10.89.${(this.#networkCount += 1)}.0/24`;
    await this.docker.network(name, subnet, { outbound: true, policy });
  }

  /** The container serves `/etc` at the port of the web sites. */
  async start(name: string, ...options: string[]): Promise<void> {
    const server = ['httpd', '-f', '-p', '8081', '-h', '/etc'];
    await this.engine.run('run', '-d', '--name', name, ...options, imageName, ...server);
  }

  /** Runs a name server in the network of a container. A record is `NAME=ADDRESS`. */
  async serveNames(container: string, address: string, ...records: string[]): Promise<void> {
    const pid = await this.engine.run('inspect', '-f', '{{.State.Pid}}', container);
    const program = `${process.execPath} ${join(home, 'lab/application/name-server.mjs')}`;
    await this.stack.sh(`cd ${this.stack.dataDir}
      nsenter -t ${pid} -n ${program} ${address} ${records.join(' ')} >names.log 2>&1 &
      until [ -s names.log ]; do sleep 0.05; done; grep listening names.log`);
  }

  async setPolicy(network: string, policy: Policy): Promise<void> {
    await this.#confirmed('PATCH', `/v1/networks/${network}?wait=20000`, { policy });
  }

  /** A rule is `FROM TO`. */
  async setRules(network: string, ...rules: string[]): Promise<void> {
    await this.#confirmed('POST', `/v1/networks/${network}/policy?wait=20000`, bodyOf(rules));
  }

  /** Returns the ports of the flows that `deny` with these rules would refuse. */
  async dryRun(network: string, ...rules: string[]): Promise<number[]> {
    const path = `/v1/networks/${network}/policy?dryRun=true`;
    const { refused } = (await this.stack.call('POST', path, bodyOf(rules))).body;
    if (refused.silent.length > 0) throw new Error(`${refused.silent} did not tell its flows`);
    return refused.flows.map(({ port }: { port: number }) => port);
  }

  /** Returns the IPv4 addresses in the answer. */
  async lookUp(container: string, name: string, type = 'a'): Promise<string[]> {
    const printed = await this.engine.run(
      'exec',
      container,
      'nslookup',
      `-type=${type}`,
      `${name}.`,
    );
    return printed.match(/(?<=^Address: )[\d.]+$/gm) ?? [];
  }

  /** Returns the addresses that accept a connection. Each may be followed by a space and a port. */
  async reached(container: string, ...targets: string[]): Promise<string[]> {
    const attempts = targets.map((target) => {
      const [address, port = '8081'] = target.split(' ');
      return `nc -w 5 ${address} ${port} -e true && echo ${address}`;
    });
    const { stdout } = await this.engine.try('exec', container, 'sh', '-c', attempts.join('; '));
    return stdout.split('\n').filter(Boolean);
  }

  async killResolver(): Promise<void> {
    const pid = await this.#resolverPid();
    await this.stack.sh(`kill -KILL ${pid}`);
    await this.#untilServedByAnother(pid);
  }

  /** As in an upgrade, a new agent finds a second process, and the first one still runs. */
  async replaceResolver(): Promise<void> {
    const pid = await this.#resolverPid();
    await this.stack.kill('agent-h2');
    await this.stack.sh(
      `nsenter -t ${pid} -n -m xargs -0 -a /proc/${pid}/cmdline setsid >/dev/null 2>&1 &`,
    );
    await eventually(async () => demand((await this.#resolverPid()) !== pid));
    await this.stack.start('agent-h2');
    await this.#untilServedByAnother(pid);
  }

  async restartAgent(): Promise<void> {
    await this.stack.kill('agent-h2');
    await this.stack.start('agent-h2');
    await this.#untilServedByAnother('');
  }

  /** Runs this machine's apt in the network of the container, and returns what it has fetched. */
  async aptUpdate(container: string): Promise<string> {
    const pid = await this.engine.run('inspect', '-f', '{{.State.Pid}}', container);
    const folder = join(this.stack.dataDir, `apt-${container}`);
    mkdirSync(join(folder, 'lists/partial'), { recursive: true });
    const files = {
      'sources.list': 'deb [trusted=yes] http://deb.debian.org/debian ./\n',
      'resolv.conf': 'nameserver 127.0.0.11\n',
      // None of the machine's own settings applies, such as a proxy.
      'apt.conf': `Dir::Etc "${folder}"; Dir::State "${folder}"; Dir::Cache "${folder}";
        APT::Sandbox::User "root"; APT::Update::Error-Mode "any"; Acquire::Retries "0";\n`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    const script = `mount --bind resolv.conf /etc/resolv.conf
      env -i PATH=/usr/bin:/bin APT_CONFIG=${folder}/apt.conf apt-get update >&2 && cat lists/*Packages`;
    const inside = ['nsenter', '-t', pid, '-n', 'unshare', '-m', '-w', folder];
    return this.stack.output([...inside, 'sh', '-ec', script]);
  }

  #resolverPid(): Promise<string> {
    return this.stack.output([process.execPath, '-e', printResolverPid]).then((pid) => pid.trim());
  }

  /** `explain` answers only when the agent runs and its resolver knows the containers. */
  async #untilServedByAnother(formerPid: string): Promise<void> {
    await eventually(async () => {
      demand((await this.#resolverPid()) !== formerPid);
      await this.setRules('first', 'first domain=other.test');
      const told = await this.stack.skein('explain first first other.test --port 80');
      demand(told.includes('Allowed on port 80'), told);
    });
  }

  async #confirmed(method: string, path: string, body: object): Promise<void> {
    const answer = await this.stack.call(method, path, body);
    demand(answer.body.behind?.length === 0, JSON.stringify(answer.body));
  }
}

function bodyOf(rules: readonly string[]): object {
  return { rules: rules.map((rule) => ({ from: rule.split(' ')[0], to: rule.split(' ')[1] })) };
}

function demand(condition: boolean, message = 'not yet'): void {
  if (!condition) throw new Error(message);
}
