// The real Traefik on the socket for proxies. Runs examples/https with the commands of
// docs/guides/proxies.md.

import { join } from 'node:path';
import type { DiscoveryReport } from '@skein/contracts';
import { demand, demandEqual, soon, timed } from './checks';
import { bearableRate, capacityDuring, probeRate, rates } from './client';
import { Guide, makeImage } from './guide';
import { hostIds, internetAddress } from './hosts';
import { HttpsClient } from './https-client';
import type { Operator, Step } from './step';
import { distributions } from './systems';

const proxyHosts = ['h1', 'h2'] as const;
const requests = 10_000;
/** Long enough for Traefik to try its socket again several times. */
const stoppedSeconds = 15;
const appImage = 'docker.io/library/python:3-slim';

const guide = new Guide('proxies.md', '/root/https');
const certificateOf = (operator: Operator): Promise<string> =>
  operator.hosts.outside('echo "$world/h1/root/root/https/proxy/cert.pem"');

export const proxy: Step = {
  name: 'proxy',
  title: 'route with Traefik to containers of Docker and Podman on other hosts',
  isFor: ({ distribution }) => distributions[distribution].hasPodman5,
  // Traefik takes port 80 from the shop.
  interrupts: true,
  prepare: prepareHosts,
  run: async (operator, { saw }) => {
    await operator.compose('h1', 'rm --stop --force nginx');
    try {
      await start(operator);
      saw(await routes(operator));
      const rate = bearableRate(await measureCapacity(operator), rates.busy, saw);
      const parts = [
        ['hello', redeploy],
        ['hello', restartAgents],
        ['blog', stopSkein],
      ] as const;
      for (const [application, work] of parts) {
        const client = await clientOf(operator, application, rate);
        for (const line of await withClient(client, () => work(operator, client))) saw(line);
      }
      return [await loseHost(operator)];
    } catch (thrown) {
      const { stdout } = await operator.trySkein('discovery list');
      throw new Error(`${String(thrown)}\n${stdout}`, { cause: thrown });
    } finally {
      await remove(operator);
      await operator.compose('h1', 'up -d nginx');
    }
  },
  tidy: async ({ hosts }) => {
    for (const host of proxyHosts) await hosts.on(host, 'docker rmi traefik:v3.7');
    await hosts.on('h3', `podman rmi ${appImage}`);
  },
};

async function prepareHosts(operator: Operator): Promise<void> {
  const { hosts, sources } = operator;
  const makeCertificate = guide.command(
    operator,
    "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=example.com -addext 'subjectAltName=DNS:*.example.com' -keyout proxy/key.pem -out proxy/cert.pem",
  );
  await hosts.outside(
    `cd "$world/h1/root/root"; cp -r "$1" https; (cd https; ${makeCertificate})
     for host in h2 h3; do cp -r https "$world/$host/root/root"; done
     tar -C "$2" -cf "$world/h3/root/root/app.tar" .`,
    join(sources.home, 'examples/https'),
    sources.image,
  );
  for (const host of proxyHosts)
    await makeImage(operator, host, { tag: 'traefik:v3.7', program: 'clients' });
  await hosts.on('h2', `docker tag shop ${appImage}`);
  await hosts.on('h3', `podman import -q /root/app.tar ${appImage}; rm /root/app.tar`);
}

async function start(operator: Operator): Promise<void> {
  await operator.skein(guide.command(operator, 'network create web --discovery'));
  for (const host of proxyHosts)
    await guide.type(operator, host, 'docker compose -f proxy/compose.yml up -d');
  await guide.type(
    operator,
    'h2',
    'docker compose -f apps/compose.yml up -d --scale hello=2 --wait hello',
  );
  await guide.type(operator, 'h3', '(cd apps && podman-compose up -d blog)');
}

async function remove(operator: Operator): Promise<void> {
  await guide.type(operator, 'h2', 'docker compose -f apps/compose.yml down');
  await guide.type(operator, 'h3', '(cd apps && podman-compose down)');
  for (const host of proxyHosts)
    await guide.type(operator, host, 'docker compose -f proxy/compose.yml down');
  await soon(() => operator.skein(guide.command(operator, 'network delete web --yes')));
}

/** Each name through each host, and the redirection of port 80. */
async function routes(operator: Operator): Promise<string> {
  const { hosts } = operator;
  const replicas = {
    hello: await hosts.on('h2', 'docker ps -q --filter name=apps-hello'),
    blog: await hosts.on('h3', 'podman ps -q --filter name=apps_blog'),
  };
  const curl = guide.command(
    operator,
    'curl --cacert proxy/cert.pem --resolve hello.example.com:443:ADDRESS https://hello.example.com/',
  );
  for (const [name, ids] of Object.entries(replicas)) {
    const expected = ids.split('\n').map((id) => `${id} greets ${internetAddress}`);
    const one = curl.replaceAll('hello', name).replace('ADDRESS', '192.0.2.$at');
    // Often enough to reach both Traefiks and all replicas.
    const script = `cd "$world/h1/root/root/https"; for at in ${'1 2 3 '.repeat(6)}; do ${one} -s -m 5 --noproxy '*' || echo failed; done | sort -u`;
    await soon(async () =>
      demandEqual(
        `the answers of ${name}`,
        await hosts.outside(script),
        expected.sort().join('\n'),
      ),
    );
  }
  const redirection = await hosts.outside(
    `curl -s -m 5 --noproxy '*' -o /dev/null -w '%{redirect_url}' --resolve hello.example.com:80:192.0.2.3 http://hello.example.com/`,
  );
  demandEqual('the redirection', redirection, 'https://hello.example.com/');
  demand(
    (await guide.type(operator, 'h1', 'skein discovery list')).includes('apps_blog_1'),
    'blog is not listed',
  );
  const asNobody = `setpriv --reuid 65534 ls /run/skein/discovery`;
  demand((await hosts.try('h1', asNobody)).code !== 0, "the host's users can reach the socket");
  await hosts.on(
    'h1',
    'docker run --rm --user 65534 -v /run/skein/discovery:/discovery:ro --network none shop curl -fsS --unix-socket /discovery/docker.sock http://docker/_ping',
  );
  const version = await hosts.on(
    'h1',
    "docker exec proxy-traefik-1 program version | awk 'NR == 1 { print $2 }'",
  );
  return `Traefik ${version} routes by name to containers of Docker and Podman, and they see the client's address`;
}

async function clientOf(
  operator: Operator,
  application: string,
  rate: number,
): Promise<HttpsClient> {
  const { home } = operator.sources;
  const certificate = await certificateOf(operator);
  return new HttpsClient(operator.hosts, {
    home,
    certificate,
    name: `${application}.example.com`,
    rate,
  });
}

async function measureCapacity(operator: Operator): Promise<number> {
  const client = await clientOf(operator, 'hello', probeRate);
  try {
    // The first requests also pay for the start of the client and for the handshakes.
    await client.untilEnded(probeRate);
    return await capacityDuring(() => client.untilEnded(3 * probeRate));
  } finally {
    client.end();
  }
}

/** Runs the work, and then ends the client. Throws if a request fails. `work` returns what it has done, and further lines. */
async function withClient(
  client: HttpsClient,
  work: () => Promise<readonly [string, ...string[]]>,
): Promise<string[]> {
  try {
    await client.untilEnded(client.rate);
    const [done, ...more] = await work();
    const { ended, failed } = await client.untilEnded(client.rate);
    const failures = Object.entries(failed).map(([reason, count]) => `${count} ${reason}`);
    demand(
      failures.length === 0,
      `of ${ended} requests ${done}, these failed: ${failures.join(', ')}`,
    );
    return [`none of ${ended} requests failed ${done}`, ...more];
  } finally {
    client.end();
  }
}

async function redeploy(operator: Operator, client: HttpsClient): Promise<[string, string]> {
  const { hosts } = operator;
  const stop = guide.command(operator, 'docker stop apps-hello-1 && docker rm apps-hello-1');
  const list = "docker ps --filter name=apps-hello --format '{{.Names}}'";
  const delaysMs: number[] = [];
  while ((await client.report()).ended < requests) {
    await hosts.on(
      'h2',
      stop.replaceAll('apps-hello-1', await hosts.on('h2', `${list} | tail -n 1`)),
    );
    const { firstAt: known } = await client.report();
    await guide.type(
      operator,
      'h2',
      'docker compose -f apps/compose.yml up -d --no-recreate --scale hello=2 --wait hello',
    );
    // Before Docker is asked: its command line would take processor time from Traefik, which is loading its new configuration.
    const [answer, answeredAt] = await soon(async () => {
      const found = Object.entries((await client.report()).firstAt).find(
        ([text]) => !(text in known),
      );
      demand(found !== undefined, 'the new replica gets no requests');
      return found;
    });
    const id = await hosts.on('h2', 'docker ps -q --filter name=apps-hello | head -n 1');
    demandEqual('the new answer', answer, `${id} greets ${internetAddress}`);
    const log = await hosts.on('h2', `docker inspect -f '{{json .State.Health.Log}}' ${id}`);
    const checks = JSON.parse(log) as { ExitCode: number; End: string }[];
    const healthyAt = Date.parse(checks.find(({ ExitCode }) => ExitCode === 0)?.End ?? '');
    delaysMs.push(answeredAt - healthyAt);
  }
  const range = `${Math.min(...delaysMs)} to ${Math.max(...delaysMs)} ms`;
  const line = `new replicas answered ${range} after they were healthy`;
  demand(Math.min(...delaysMs) >= 0, line);
  return [`while ${delaysMs.length} replicas were replaced`, line];
}

async function restartAgents({ hosts }: Operator, client: HttpsClient): Promise<[string]> {
  const inode = 'stat -c %i /run/skein/discovery/docker.sock';
  const ways = [
    'systemctl restart skein-agent',
    'systemctl kill --kill-whom=main -s KILL skein-agent',
  ];
  let rounds = 0;
  for (; rounds < ways.length || (await client.report()).ended < requests; rounds += 1) {
    for (const host of hostIds) {
      const before = await hosts.on(host, `${inode}; ${ways[rounds % ways.length]}`);
      await soon(() => hosts.on(host, `[ "$(${inode})" != ${before} ]`));
      // Until Traefik has read the new socket.
      await client.untilEnded(3 * client.rate);
    }
  }
  await soon(() => hosts.onAll("[ $(pgrep -fc 'dist/[d]iscovery.js') = 1 ]"));
  return [`while each agent was restarted or killed ${rounds} times`];
}

/** The containers that the proxy of h1 gets. */
async function listed({ hosts }: Operator): Promise<string[]> {
  const { containers } = JSON.parse(
    await hosts.on('h1', 'skein discovery list --json'),
  ) as DiscoveryReport;
  return containers.flatMap(({ name, reason }) => (reason === undefined ? name : []));
}

/** First only the agent of the application's host, which the cluster then marks as down. */
async function stopSkein(operator: Operator, client: HttpsClient): Promise<[string]> {
  const { hosts } = operator;
  const before = String(await listed(operator));
  try {
    await hosts.on('h3', 'systemctl stop skein-agent');
    await soon(async () => demand((await operator.hostStates()).includes('h3 down'), 'h3 is up'));
    await client.untilEnded(3 * client.rate);
    await hosts.onAll('systemctl stop skein.target');
    await client.untilEnded(stoppedSeconds * client.rate);
    demandEqual('the containers without Skein', String(await listed(operator)), before);
  } finally {
    await hosts.onAll('systemctl start skein.target');
  }
  await operator.untilHealthy();
  return [
    "while the application's host was down without its agent, and while all of Skein was stopped",
  ];
}

async function loseHost(operator: Operator): Promise<string> {
  const { hosts } = operator;
  const untilBlog = (isWanted: boolean): Promise<void> =>
    soon(async () => {
      const isListed = (await listed(operator)).includes('apps_blog_1');
      demand(isListed === isWanted, `blog is ${isListed ? 'still' : 'not'} listed`);
    });
  try {
    await hosts.outside('ip link set to-h3 down');
    return await timed('the container of a host that was cut off was withdrawn', () =>
      untilBlog(false),
    );
  } finally {
    await hosts.outside('ip link set to-h3 up');
    await untilBlog(true);
  }
}
