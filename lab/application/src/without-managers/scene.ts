// The application on the two workers, so that the only manager can be switched off, and the checks that the rows of the step share.
//
// h2 has two replicas of `web`, the container `site` and the pods. h3 has the third replica, nginx and the database. Each worker has a
// container `probe-HOST`, which is the client of the checks. All three networks are encrypted, and have the policy `deny`.

import type { DiscoveryReport } from '@skein/contracts';
import { demand, demandEqual, soon } from '../checks';
import { entryHost, rates } from '../client';
import { busyboxArchive } from '../host-setup';
import { addressOf, hostIds, type HostId, type Hosts } from '../hosts';
import { createNetwork } from '../install';
import { scale, untilServing } from '../service-steps';
import { dockerPort, nameInSkein, networks, type Operator } from '../step';
import { distributions } from '../systems';

export const manager: HostId = 'h1';
export const workers = ['h2', 'h3'] as const;
/** Podman cannot join a network that Docker Compose has created, so `site` and the pods have one of their own. */
export const sideNetwork = 'side';
export const serveFiles = "shop nginx -g 'daemon off;'";

const [front, back] = [nameInSkein(networks.front), nameInSkein(networks.back)];
const sitePort = 8081;
const rules = [
  [front, '--from outside --to service=nginx --port 80'],
  [front, '--from service=nginx --to service=web --port 8000'],
  [front, '--from label:role=probe --to service=web --port 8000'],
  [back, '--from service=web --to service=redis --port 6379'],
  // Every step ends with this connection.
  [back, `--from service=redis --to outside --port ${dockerPort}`],
  [back, '--from outside --to name=files --port 80'],
  [sideNetwork, '--from label:role=probe --to any --port 80'],
  [sideNetwork, '--from outside --to name=site --port 80'],
] as const;
/** With three replicas, the chance that this many connections all miss one of them is below 1 in 100,000. */
const connections = 30;
/** Enough for a host to boot and start its containers, on a machine that runs all hosts. */
export const returnMs = 60_000;

export class Scene {
  constructor(readonly operator: Operator) {}

  get hosts(): Hosts {
    return this.operator.hosts;
  }

  get hasPodman(): boolean {
    return distributions[this.operator.variant.distribution].hasPodman5;
  }

  async setUp(): Promise<void> {
    const { operator } = this;
    const { hosts } = operator;
    await createNetwork(operator, sideNetwork);
    await Promise.all(
      [front, back, sideNetwork].map(async (network) => {
        for (const [, rule] of rules.filter(([each]) => each === network))
          await operator.skein(`policy allow ${network} ${rule}`);
        await operator.skein(`network update ${network} --encrypted --policy deny --discovery`);
      }),
    );
    await Promise.all([
      operator.compose('h3', 'up -d nginx web'),
      hosts.on(
        'h2',
        `cp /root/shop/compose.yml /root/compose.before
         docker run -d --init --name site --restart always --network ${sideNetwork} --label skein.publish=${sitePort}:80 ${serveFiles}
         docker network create plain
         docker run -d --init --name bridged --restart always --network plain ${serveFiles}
         docker run -d --init --name probe-bridged --restart always --network plain shop sleep infinity`,
      ),
      ...workers.map(async (host) => {
        const options = `--restart always --label role=probe --network ${networks.front}`;
        await operator.run(host, `probe-${host}`, options);
        await hosts.on(host, `docker network connect ${sideNetwork} probe-${host}`);
      }),
      this.#startPods(),
    ]);
    await untilServing(operator, 'nginx', 'h1', 'h3');
    await operator.compose('h1', 'rm --stop --force nginx');
    await this.untilAllServe();
  }

  async #startPods(): Promise<void> {
    if (!this.hasPodman) return;
    await this.hosts.on(
      'h2',
      `${busyboxArchive} | podman import -q - busybox; systemctl -q enable podman-restart
       ${startPod('pod', sideNetwork)}; ${startPod('bridged-pod', 'podman')}`,
    );
  }

  /** Leaves the application as the installation has made it. */
  async remove(): Promise<void> {
    const { operator } = this;
    const { hosts } = operator;
    await this.#bootAll();
    const pods = 'podman pod rm --all --force --time 0; systemctl -q disable podman-restart';
    await Promise.all([
      operator.compose('h1', 'up -d nginx'),
      hosts.on(
        'h2',
        `${this.hasPodman ? pods : ''}
         docker rm -f site bridged probe-bridged probe-h2 $(docker ps -aq --filter name=unknown)
         docker network rm plain; rm -rf /root/unknown
         mv /root/compose.before /root/shop/compose.yml`,
      ),
      hosts.on('h3', 'docker rm -f probe-h3'),
    ]);
    await Promise.all([
      operator.compose('h2', 'up -d --scale web=2 web'),
      operator.compose('h3', 'rm --stop --force nginx web'),
      operator.skein(`network delete ${sideNetwork} --yes --end policy,encryption`),
      ...[front, back].map(async (network) => {
        await operator.skein(
          `network update ${network} --no-encrypted --policy allow --no-discovery`,
        );
        await hosts.on(
          manager,
          `echo 'rules: []' >/root/${network}.yaml; skein policy apply ${network} -f /root/${network}.yaml`,
        );
      }),
    ]);
    await untilServing(operator, 'web', 'h2', 'h2');
    await operator.client.untilServed(1);
  }

  /** Uses the manager to undo what a failed row has left, so that the next row can show something. */
  async repair(): Promise<void> {
    const { operator } = this;
    await this.#bootAll();
    await soon(async () => {
      await scale(operator, 'h2', 2);
      await operator.compose('h3', 'up -d nginx web redis');
      await operator.hosts.on('h2', 'docker start site probe-h2');
      await operator.hosts.on('h3', 'docker start probe-h3');
      if (this.hasPodman) await operator.hosts.on('h2', 'podman pod restart pod bridged-pod');
    });
    await this.untilAllServe();
  }

  async #bootAll(): Promise<void> {
    await this.hosts.bootAgain(...hostIds);
    await soon(async () => {
      const states = await this.operator.hostStates();
      demand(
        workers.every((host) => states.includes(`${host} up`)),
        `not all hosts are up: ${states}`,
      );
    });
  }

  /** Runs the work, and throws if a request of the application's client has failed during it or in the second after it. */
  async withoutFailedRequests<Result>(work: () => Promise<Result>): Promise<Result> {
    const { client } = this.operator;
    const from = client.sent;
    const result = await work();
    await this.sendRequests(1);
    const { failed } = await client.since(from);
    demandEqual("the client's failed requests", JSON.stringify(failed), '{}');
    return result;
  }

  /** Waits until the application's client has sent the requests of this many seconds. */
  async sendRequests(seconds: number): Promise<void> {
    const { client } = this.operator;
    const last = client.sent + seconds * rates.usual;
    await soon(async () => demand(client.sent >= last, 'the client sends no requests'));
  }

  /** The host names of a host's running replicas, which they put into their answers. */
  async replicaIds(host: HostId): Promise<string[]> {
    const ids = await this.hosts.on(host, 'docker ps -q --filter name=shop.web');
    return ids.split('\n').filter((id) => id !== '');
  }

  /** Throws unless new connections from this host all succeed, and reach exactly these replicas. */
  async demandAnswers(host: HostId, replicaIds: readonly string[]): Promise<void> {
    const answers = await this.hosts.on(
      host,
      `docker exec probe-${host} curl -sS --fail-early -m 2 'http://web:8000/?[1-${connections}]'`,
    );
    const found = new Set(answers.match(/^\w+(?=: visit )/gm));
    demandEqual(
      `the replicas that answer ${host}`,
      String([...found].toSorted()),
      String(replicaIds.toSorted()),
    );
  }

  /** Throws unless proxies on this host see exactly these replicas. */
  async demandListed(host: HostId, replicaNames: readonly string[]): Promise<void> {
    const printed = await this.hosts.on(host, 'skein discovery list --json');
    const listed = (JSON.parse(printed) as DiscoveryReport).containers
      .filter(({ network, reason }) => network === front && reason === undefined)
      .map(({ name, host: owner }) => `${name} on ${owner}`)
      .filter((name) => name.includes('web'));
    demandEqual(
      `the replicas that proxies on ${host} see`,
      String(listed.toSorted()),
      String(replicaNames.toSorted()),
    );
  }

  /** The running replicas of a host, as `demandListed` takes them. */
  async replicaNames(host: HostId): Promise<string[]> {
    return (await this.operator.replicas(host)).map((name) => `${name} on ${host}`);
  }

  /** Waits until all replicas serve both workers, and proxies on both see them. */
  untilReplicasServe(limitMs = returnMs, count = 3): Promise<void> {
    return soon(async () => {
      const ids = (await Promise.all(workers.map((host) => this.replicaIds(host)))).flat();
      demandEqual('the number of running replicas', String(ids.length), String(count));
      await Promise.all(workers.map((host) => this.demandAnswers(host, ids)));
      const names = (await Promise.all(workers.map((host) => this.replicaNames(host)))).flat();
      await Promise.all(workers.map((host) => this.demandListed(host, names)));
    }, limitMs);
  }

  /** Throws unless `site` answers by its name and on its published port, and the rules still keep others away. */
  async demandSite(): Promise<void> {
    const { hosts } = this;
    await hosts.on('h3', 'docker exec probe-h3 curl -fsS -m 2 http://site/');
    await hosts.on('h3', 'docker exec probe-h3 getent hosts nginx');
    await hosts.outside(`"$1" --eval "$2"`, process.execPath, fetchSite);
    const forbidden = await hosts.try('h3', 'docker exec probe-h3 curl -fsS -m 1 http://nginx/');
    demand(forbidden.code !== 0, 'a connection that no rule allows was accepted');
  }

  /** Throws unless the other worker reaches the pod's server by the pod's name. */
  async demandPod(name: string): Promise<void> {
    await this.hosts.on('h3', `docker exec probe-h3 curl -fsS -m 2 http://${name}/`);
  }

  /** Throws unless the host reaches the pod on Podman's own bridge. */
  async demandBridgedPod(): Promise<void> {
    const address = "podman inspect -f '{{.NetworkSettings.IPAddress}}' bridged-pod-server";
    await this.hosts.on(
      'h2',
      `address=$(${address}); timeout 2 busybox wget -qO- "http://$address/"`,
    );
  }

  async untilAllServe(): Promise<void> {
    await this.untilReplicasServe();
    await soon(() => this.demandSite(), returnMs);
    if (this.hasPodman) await soon(() => this.demandPod('pod'), returnMs);
    await this.operator.client.untilServed(1);
  }
}

const fetchSite = `fetch('http://${addressOf(entryHost)}:${sitePort}/', { signal: AbortSignal.timeout(2000) })
  .then(({ ok }) => process.exit(ok ? 0 : 1), () => { console.error('the published port of site does not answer'); process.exit(1); })`;

/** The commands for a pod with one container, `NAME-server`, which serves a page. */
export function startPod(name: string, network: string): string {
  return `podman pod create --name ${name} --network ${network}
    podman run -d --init --pod ${name} --name ${name}-server --restart always busybox sh -c 'echo ${name} >/index.html; exec httpd -f -h /'`;
}
