// Skein beside programs that have its usual ports, and beside a Docker Swarm that comes later.

import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { joinCommandIn, type HostId } from '@skein/application';
import { describeWherePossible, stopAtFirstFailure } from '../support/where-possible';
import { BootedHosts, lacking, soon, webServer } from './booted-hosts';

stopAtFirstFailure();

describeWherePossible(lacking, 'ports that others need', () => {
  const world = new BootedHosts();
  const reaches = (host: HostId, network: string, name: string): Promise<string> =>
    world.on(host, `docker run --rm --network ${network} busybox timeout 3 wget -qO- ${name}`);

  /** The other host must also have accepted the new address. */
  async function untilGossipsAt(host: HostId, port: number): Promise<void> {
    await soon(async () => {
      const shown = JSON.parse(await world.on('h1', `skein host show ${host} --json`));
      expect(shown).toMatchObject({
        state: 'up',
        gossip: `192.0.2.${host.slice(1)}:${port}`,
        opinions: { alive: 1 },
      });
      expect(await world.faultsOf(host)).toBe('[]');
    });
  }

  beforeAll(() => world.add('h1', 'h2'));

  it('init takes free ports in place of those of an application, and join follows', async () => {
    const ports = '-p 4222:80 -p 8480:80 -p 4789:80/udp -p 51831:80/udp';
    await world.on('h1', `docker run -d --restart always ${ports} ${webServer('own')}`);
    const refusal = await world.refused('h1', 'skein init --nats-port 4222');
    expect(refusal).toContain('Port 4222/tcp is in use by docker-proxy');
    const printed = await world.on('h1', 'skein init --routes-port 7222 2>&1');
    expect(printed.match(/takes \d+/g)).toEqual(
      [14_222, 18_480, 14_789, 51_832].map((port) => `takes ${port}`),
    );
    await world.on('h2', joinCommandIn(printed));
    expect(JSON.parse(await world.on('h1', 'skein firewall open --json')).ports.join(' ')).toBe(
      '14222/tcp 7222/tcp 18480/tcp 7946/tcp 7946/udp 14789/udp 51832/udp 51833/udp',
    );
    await world.on('h1', 'skein network create web; skein network create safe --encrypted');
    await world.on(
      'h1',
      `docker run -d --restart always --name shop --network web ${webServer('shop')}`,
    );
    await world.on('h1', `docker run -d --name vault --network safe ${webServer('vault')}`);
    expect(await soon(() => reaches('h2', 'web', 'shop'))).toBe('shop');
    expect(await soon(() => reaches('h2', 'safe', 'vault'))).toBe('vault');
    expect(await world.on('h1', 'skein context export ci --role viewer')).toBeTruthy();
  });

  it('the application and the manager both survive a power cut', async () => {
    await world.cutAndBoot('h1');
    expect(await soon(() => reaches('h2', 'web', 'shop'))).toBe('shop');
    expect(await world.on('h2', 'busybox wget -qO- 192.0.2.1:4222')).toBe('own');
    await soon(() => world.on('h1', 'skein doctor'));
  });

  it('an agent that has lost its port serves its containers, and names the program', async () => {
    await world.on(
      'h2',
      `systemctl stop skein-agent
       systemd-run -q --unit other --uid nobody busybox httpd -f -p 7946 -h /tmp
       until ss -Htln sport = 7946 | grep -q .; do sleep 0.1; done; systemctl start skein-agent`,
    );
    await soon(async () =>
      expect(await world.faultsOf('h2')).toMatch(/port_lost.*other\.service.* has port 7946/),
    );
    expect(await reaches('h2', 'web', 'shop')).toBe('shop');
    await world.on('h2', 'systemctl stop other');
    await untilGossipsAt('h2', 7_946);
    expect(await world.on('h2', 'systemctl show -P NRestarts skein-agent')).toBe('0');
  });

  it('a host changes its port for gossip', async () => {
    for (const port of [7_999, 7_946]) {
      await world.on('h2', `skein join --gossip-port ${port}`);
      await untilGossipsAt('h2', port);
    }
  });

  it('the agents leave their port to a swarm that comes later', async () => {
    await world.on('h1', 'docker swarm init --advertise-addr 192.0.2.1 --data-path-port 14789');
    await world.on('h2', await world.on('h1', 'docker swarm join-token worker | grep join\\ '));
    await world.on(
      'h1',
      `docker network create -d overlay --attachable later
       docker run -d --name task --network later ${webServer('task')}`,
    );
    expect(await soon(() => reaches('h2', 'later', 'task'))).toBe('task');
    await untilGossipsAt('h1', 7_948);
    await untilGossipsAt('h2', 7_948);
    expect(await world.on('h2', 'skein firewall open')).toContain('7948/tcp 7948/udp');
  });

  it('a node of the swarm has both networks after a power cut', async () => {
    await world.cutAndBoot('h2');
    expect(await soon(() => reaches('h2', 'web', 'shop'))).toBe('shop');
    expect(await soon(() => reaches('h2', 'later', 'task'))).toBe('task');
    await untilGossipsAt('h2', 7_948);
  });

  it('an agent that was too late for the swarm says so, and its advice helps', async () => {
    await world.on(
      'h2',
      `docker swarm leave
       until ! ss -Htln sport = 7946 | grep -q .; do sleep 0.1; done; skein join --gossip-port 7946`,
    );
    await untilGossipsAt('h2', 7_946);
    const join = await world.on('h1', 'docker swarm join-token worker | grep join\\ ');
    const signal = 'systemctl kill --kill-whom main skein-agent -s';
    await world.on('h2', `${signal} STOP; ${join}; sleep 2; ${signal} CONT`);
    const advice = await soon(async () =>
      advised('table/hosts: systemctl restart', JSON.parse(await world.faultsOf('h2'))[0].message),
    );
    await world.on('h2', advice);
    expect(await soon(() => reaches('h2', 'later', 'task'))).toBe('task');
    await untilGossipsAt('h2', 7_948);
  });
});
