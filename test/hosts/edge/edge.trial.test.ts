// The commands of docs/guides/edge.md and docs/guides/certificates.md, with the real keepalived and
// Caddy on h1 and h2. The only manager is h1, so h2 is also without a manager whenever it is alone.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from '@jest/globals';
import {
  addressOf,
  busyboxArchive,
  internetAddress,
  joinCommandIn,
  provided,
  type HostId,
} from '@skein/application';
import { eventually } from '@skein/waiting';
import { home } from '../../support/skein-command';
import { describeWherePossible, stopAtFirstFailure } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, signal, soon, webServer } from '../booted-hosts';
import { acmeDirectory, certificateSeconds, failuresOf, floatingAddress } from './internet';
import { site, startAuthority, summaryOf, Visitor, type Visit } from './internet';

stopAtFirstFailure();

const edgeHosts = ['h1', 'h2'] as const;
const otherThan = (host: HostId): HostId => (host === 'h1' ? 'h2' : 'h1');
const stepMs = 600_000;
const guide = ['edge.md', 'certificates.md']
  .map((page) => readFileSync(join(home, 'docs/guides', page), 'utf8'))
  .join('\n');

/** Returns the commands. Fails if the guide does not have them. */
function fromGuide(...commands: string[]): string {
  for (const command of commands) expect(guide).toContain(command);
  return commands.join('\n');
}

function report(event: string, visits: readonly Visit[]): void {
  process.stderr.write(`${event}: ${summaryOf(visits)}\n`);
}

describeWherePossible(lacking, 'the edge', () => {
  const world = new BootedHosts('edge');
  const visitor = new Visitor();
  const serves = async (host: HostId): Promise<string> =>
    (await world.hosts.try(host, fromGuide('/usr/lib/skein/deploy/keepalived/skein-serves 443')))
      .stdout;
  const untilSays = (host: HostId, answer: string): Promise<void> =>
    eventually(async () => expect(await serves(host)).toBe(answer), stepMs / 3);
  const hasAddress = async (host: HostId): Promise<boolean> =>
    (await world.on(host, `ip address show to ${floatingAddress}`)) !== '';
  const untilHeldBy = (host: HostId): Promise<void> =>
    soon(async () => expect(await hasAddress(host)).toBe(true));

  /** Waits until exactly one host has the address. */
  const holder = (): Promise<HostId> =>
    soon(async () => {
      const [first, second] = await Promise.all(edgeHosts.map(hasAddress));
      expect(first).not.toBe(second);
      return first ? 'h1' : 'h2';
    });

  /** Caddy waits a minute before it repeats a failed request for a certificate. */
  async function untilAllServe(): Promise<void> {
    for (const service of ['https', 'hello'])
      await eventually(async () => {
        const shown = await world.on('h1', `skein service show web ${service}`);
        expect(shown).toMatch(/ live .*\n.* live /);
      }, stepMs / 3);
    for (const host of edgeHosts) await untilSays(host, 'yes');
  }

  /** Returns how many lines of the proxy's log have the text. */
  const logged = async (host: HostId, text: string): Promise<number> =>
    (await world.on(host, 'docker logs edge-caddy-1 2>&1')).split(text).length - 1;

  async function untilRenewed(host: HostId): Promise<void> {
    const renewals = (): Promise<number> => logged(host, 'certificate renewed successfully');
    const before = await renewals();
    await eventually(
      async () => expect(await renewals()).toBeGreaterThan(before),
      certificateSeconds * 1_000,
    );
  }

  /** The first answer counts, so a connection that leaves with another address fails the test. */
  async function expectCallsFromFloatingAddress(): Promise<void> {
    const call = `docker exec caller timeout 3 wget -qO- ${internetAddress}`;
    expect(await soon(() => world.on('h3', call))).toBe(floatingAddress);
  }

  async function startProxy(host: HostId): Promise<void> {
    await world.hosts.outside(
      `cd "$world/$1/root/root"; cp -r "$2" edge; cp -r "$world/pebble/roots" edge/caddy; cp "$3" caddy`,
      host,
      join(home, 'examples/edge'),
      await provided('current-caddy', { home, signal }),
    );
    // By default, Caddy looks at its certificates only every ten minutes.
    await world.on(
      host,
      `cd /root; ${busyboxArchive} >caddy.tar; tar -rhf caddy.tar caddy /lib*/ld-linux*
       docker import -c 'ENV XDG_DATA_HOME=/data XDG_CONFIG_HOME=/config' \
         -c 'CMD ["/caddy", "run", "--config", "/etc/caddy/Caddyfile"]' caddy.tar caddy:2.11
       rm caddy caddy.tar; cd edge; sed -i '1a renew_interval 2s' caddy/Caddyfile
       ${fromGuide(`echo SITE=${site} >.env`)}; echo ACME_DIRECTORY=${acmeDirectory} >>.env
       ${fromGuide('docker compose up -d')}`,
    );
  }

  beforeAll(async () => {
    await world.add('h1', 'h2', 'h3');
    await startAuthority(world.hosts);
    const joinCommand = joinCommandIn(await world.on('h1', 'skein init 2>&1'));
    await world.on('h2', joinCommand);
    await world.on('h3', joinCommandIn(await world.on('h1', 'skein host token create 2>&1')));
  }, prepareMs);

  it(
    'gives one host the address although no port is published yet',
    async () => {
      for (const host of edgeHosts) {
        expect(
          await world.refused(host, '/usr/lib/skein/deploy/keepalived/skein-serves'),
        ).toContain('the edge check is off');
        await world.on(
          host,
          fromGuide(
            'echo SKEIN_EDGE_CHECK_PORT=8481 >>/etc/skein/agent.env',
            'systemctl restart skein-agent',
            'cp /usr/lib/skein/deploy/keepalived/keepalived.conf /etc/keepalived/',
            'systemctl restart keepalived',
          ),
        );
        const answer = await soon(() => world.on(host, fromGuide('curl 127.0.0.1:8481/ports/443')));
        expect(answer).toBe(fromGuide('no: port 443/tcp is not published on this host'));
      }
      await holder();
    },
    stepMs,
  );

  it(
    'gets the first certificate',
    async () => {
      await world.on(
        'h1',
        fromGuide(
          'skein network create web',
          'skein service create web caddy',
          'skein service create web https',
          'skein service publish web caddy 80',
          'skein service publish web https 443',
        ),
      );
      await untilSays('h2', 'no: no backend of port 443/tcp serves');
      for (const host of edgeHosts)
        await world.on(
          host,
          `docker run -d --restart always --network web --network-alias hello --stop-signal KILL \
           -l skein.service.check=tcp:8000 busybox sh -c 'echo hello >/index.html; exec httpd -f -p 8000 -h /'`,
        );
      await startProxy('h1');
      for (const host of edgeHosts) await untilSays(host, 'yes');
      await visitor.start(world.hosts);
    },
    stepMs,
  );

  it(
    'says no on a host whose firewall drops the frames of all backends',
    async () => {
      await world.on('h3', `docker run -d --name far --network web ${webServer('far')}`);
      await world.on('h1', 'skein service publish web far 8080:80');
      const ask = () => world.hosts.try('h2', '/usr/lib/skein/deploy/keepalived/skein-serves 8080');
      const untilAnswer = (answer: string): Promise<void> =>
        soon(async () => expect((await ask()).stdout).toBe(answer));
      const rule = `INPUT -s ${addressOf('h3')} -p udp --dport 4789 -j DROP`;
      await untilAnswer('yes');
      await world.on('h2', `iptables -I ${rule}`);
      await untilAnswer('no: this host reaches no backend of port 8080/tcp');
      await world.on('h2', `iptables -D ${rule}`);
      await untilAnswer('yes');
      await world.on('h1', 'skein service unpublish web far 8080');
      await world.on('h3', 'docker rm -f far');
    },
    stepMs,
  );

  // The proxies' own calls to the authority take this route too.
  it(
    'lets outbound traffic leave with the same address',
    async () => {
      world.hosts.serveOutside();
      await world.on(
        'h1',
        `skein network route add web 0.0.0.0/0 --via-hosts h1,h2 --source ${floatingAddress}`,
      );
      await world.on('h3', 'docker run -d --name caller --network web busybox sleep 1d');
      await expectCallsFromFloatingAddress();
    },
    stepMs,
  );

  it(
    'sends no visitor to a new proxy before it has its certificate',
    async () => {
      const visits = await visitor.during(() => startProxy('h2').then(untilAllServe));
      report('a second proxy', visits);
      expect(failuresOf(visits)).toEqual([]);
      expect(new Set(visits.map(({ serial }) => serial)).size).toBeGreaterThan(1);
    },
    stepMs,
  );

  it(
    'renews both certificates without a failed challenge or request',
    async () => {
      const failedChallenges = (): Promise<number[]> =>
        Promise.all(edgeHosts.map((host) => logged(host, 'challenge failed')));
      const before = await failedChallenges();
      const visits = await visitor.during(() => Promise.all(edgeHosts.map(untilRenewed)));
      report('renewals', visits);
      expect(failuresOf(visits)).toEqual([]);
      expect(new Set(visitor.visits.map(({ serial }) => serial)).size).toBeGreaterThanOrEqual(4);
      expect(await failedChallenges()).toEqual(before);
      // Caddy logs this for each challenge of the other proxy.
      const passedOn = edgeHosts.map((host) => logged(host, 'looking up info for HTTP challenge'));
      expect(Math.max(...(await Promise.all(passedOn)))).toBeGreaterThan(0);
    },
    stepMs,
  );

  it(
    'leaves the address where it is while the agent restarts',
    async () => {
      const host = await holder();
      const visits = await visitor.during(async () => {
        await world.on(host, 'systemctl stop skein-agent');
        await soon(async () => expect(await serves(host)).toMatch(/^yes, ([6-9]|1\d) s ago/));
        await world.on(host, 'systemctl start skein-agent');
        await untilAllServe();
      });
      expect(failuresOf(visits)).toEqual([]);
      expect(await holder()).toBe(host);
    },
    stepMs,
  );

  /** A request that is under way while the address moves may be reset. */
  function expectNoNewRequestFailed(event: string, visits: readonly Visit[]): void {
    report(event, visits);
    const wasReset = ({ spansMove, failure }: Visit): boolean =>
      spansMove && failure === 'ECONNRESET';
    expect(failuresOf(visits).filter((visit) => !wasReset(visit))).toEqual([]);
  }

  it(
    'moves the address away from a drained host',
    async () => {
      const host = await holder();
      const visits = await visitor.during(async () => {
        await world.on('h1', `skein host drain ${host}`);
        await untilSays(host, 'no: this host is drained');
        await untilHeldBy(otherThan(host));
        await expectCallsFromFloatingAddress();
        await world.on('h1', `skein host undrain ${host}`);
        await untilAllServe();
      });
      expectNoNewRequestFailed(`a drain of ${host}`, visits);
      expect(await holder()).toBe(otherThan(host));
    },
    stepMs,
  );

  // The address stays with the other host, so the second run of each test takes that one.
  it.each(['one host', 'the other host'])(
    'fails no new request in a reboot of %s',
    async () => {
      const host = await holder();
      const visits = await visitor.during(async () => {
        await Promise.all([
          world.hosts.shutDown(host),
          untilSays(host, 'no: this host is shutting down'),
        ]);
        await expectCallsFromFloatingAddress();
        await world.hosts.boot(host);
        await untilAllServe();
      });
      expectNoNewRequestFailed(`a reboot of ${host}`, visits);
      expect(await holder()).toBe(otherThan(host));
    },
    stepMs,
  );

  it.each(['one host', 'the other host'])(
    'serves and renews after a power cut of %s',
    async () => {
      const host = await holder();
      const survivor = otherThan(host);
      const cut = await visitor.during(() => world.hosts.cutPower(host));
      report(`a power cut of ${host}`, cut);
      expect(
        failuresOf(cut).filter(({ failure }) => /CERT|SSL|EPROTO/.test(failure ?? '')),
      ).toEqual([]);
      const afterwards = await visitor.during(async () => {
        await expectCallsFromFloatingAddress();
        await untilRenewed(survivor);
        await world.hosts.boot(host);
        await untilAllServe();
      });
      report(`a renewal without ${host}, and its return`, afterwards);
      expect(failuresOf(afterwards)).toEqual([]);
      expect(await holder()).toBe(survivor);
      await expectCallsFromFloatingAddress();
    },
    stepMs,
  );

  it(
    "calls the cloud's script on the host that takes over, and not on one that is cut off",
    async () => {
      const calls = async (host: HostId): Promise<number> =>
        Number(await world.on(host, 'wc -l </root/calls'));
      for (const host of edgeHosts)
        await world.on(
          host,
          `printf '#!/bin/sh\\necho >>/root/calls\\n' | install /dev/stdin /usr/local/sbin/assign-address
         : >/root/calls
         sed -i '/# unicast_peer/,/# notify_master/ { s/# //; s/192.0.2.2/${addressOf(otherThan(host))}/ }' \
           /etc/keepalived/keepalived.conf
         systemctl restart keepalived`,
        );
      const host = await holder();
      await soon(async () => expect(await calls(host)).toBeGreaterThan(0));
      const before = await calls(otherThan(host));
      // The host keeps its link, so its keepalived keeps the address too.
      await world.hosts.outside(`ip link set to-${host} nomaster`);
      await untilSays(host, 'no: this host is cut off from the other hosts');
      const whenCutOff = await calls(host);
      await soon(async () => expect(await calls(otherThan(host))).toBeGreaterThan(before + 2));
      expect(await hasAddress(host)).toBe(true);
      expect(await calls(host)).toBe(whenCutOff);
      await visitor.during(async () => {
        await world.hosts.outside(`ip link set to-${host} master br0`);
        await untilAllServe();
        await holder();
      });
    },
    stepMs,
  );
});
