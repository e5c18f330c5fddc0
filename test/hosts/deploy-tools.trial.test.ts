// Replays the Docker commands that deploy tools issue, on networks that are set up as
// docs/guides/deploy-tools.md says. The tools themselves do not run.

import { beforeAll, describe, expect, it } from '@jest/globals';
import { describeWherePossible } from '../support/where-possible';
import { BootedHosts, lacking, soon, webServer } from './booted-hosts';

const both = ['h1', 'h2'] as const;
const get = (target: string): string => `timeout 3 wget -qO- ${target}`;
const addressIn = (network: string, container: string): string =>
  `$(docker inspect -f '{{(index .NetworkSettings.Networks "${network}").IPAddress}}' ${container})`;

describeWherePossible(lacking, 'the commands of deploy tools', () => {
  const world = new BootedHosts();

  beforeAll(async () => {
    await world.add(...both);
    const { token } = JSON.parse(await world.on('h1', 'skein init --json'));
    await world.on('h2', `skein join ${token}`);
  });

  describe('Kamal', () => {
    const run = 'docker run --detach --restart unless-stopped --network kamal';

    it('finds its network, once the bridge of that name is gone', async () => {
      await world.on('h2', 'docker network create kamal; docker network rm kamal');
      await world.on('h1', 'skein network create kamal --subnet 10.85.0.0/20 --spread');
      for (const host of both)
        expect(await world.refused(host, 'docker network create kamal')).toContain(
          'already exists',
        );
    });

    it("gives each proxy its own host's container through two deploys", async () => {
      for (const host of both)
        await world.on(host, `${run} --name kamal-proxy --publish 80:80 ${webServer(host)}`);
      for (const [former, version] of [
        ['', 'a1'],
        ['a1', 'b2'],
      ]) {
        for (const host of both) {
          const name = `app-web-${version}`;
          const id = await world.on(
            host,
            `${run} --name ${name} ${webServer(`${host}-${version}`)}`,
          );
          const target = `docker exec kamal-proxy ${get(id.slice(0, 12))}`;
          expect(await soon(() => world.on(host, target))).toBe(`${host}-${version}`);
          if (former !== '') await world.on(host, `docker stop app-web-${former}`);
        }
      }
      expect(await world.on('h1', `busybox ${get('192.0.2.2')}`)).toBe('h2');
    });

    it('reaches an accessory of another host', async () => {
      await world.on('h1', `${run} --name app-db ${webServer('db')}`);
      expect(await soon(() => world.on('h2', `docker exec app-web-b2 ${get('app-db')}`))).toBe(
        'db',
      );
    });

    it('keeps clients at the accessory of their own host, with the label of the guide', async () => {
      const labels = '--label skein.service.prefer-local=true';
      for (const host of both)
        await world.on(host, `${run} --name app-redis ${labels} ${webServer(host)}`);
      for (const host of both) {
        const answers = `docker exec app-web-b2 sh -c 'for i in $(seq 20); do ${get('app-redis')}; done' | sort -u`;
        await soon(async () => expect(await world.on(host, answers)).toBe(host));
      }
    });
  });

  describe('Coolify', () => {
    it('connects its proxy, and runs Compose with an external network', async () => {
      await world.on('h1', 'skein network create apps --host-access');
      await world.on('h2', `docker run -d --name far --network apps ${webServer('far')}`);
      await world.on(
        'h1',
        `docker network create --attachable coolify
         docker run -d --name coolify-proxy --network coolify -p 8080:80 ${webServer('proxy')}
         docker network connect apps coolify-proxy; docker network connect apps coolify-proxy || true
         cat >/root/compose.yml <<END
services:
  db: { image: busybox, container_name: db, stop_signal: KILL, networks: [apps], command: [sh, -c, 'echo db >/index.html; exec httpd -f -h /'] }
networks:
  apps: { external: true, name: apps, attachable: true }
END
         docker compose -p app -f /root/compose.yml up -d`,
      );
      for (const name of ['db', 'far'])
        expect(await soon(() => world.on('h1', `docker exec coolify-proxy ${get(name)}`))).toBe(
          name,
        );
      expect(await world.on('h2', `busybox ${get('192.0.2.1:8080')}`)).toBe('proxy');
    });

    it("builds with the addresses of its host's containers", async () => {
      const listed = await world.on('h1', "docker network inspect apps -f '{{json .Containers}}'");
      const containers = Object.values<{ Name: string; IPv4Address: string }>(JSON.parse(listed));
      expect(containers.map(({ Name }) => Name).sort()).toEqual(['coolify-proxy', 'db']);
      const hosts = containers.map(
        ({ Name, IPv4Address }) => `--add-host ${Name}:${IPv4Address.split('/')[0]}`,
      );
      await world.on(
        'h1',
        `printf 'FROM busybox\\nRUN ${get('db')}\\n' | docker build --network host ${hosts.join(' ')} -`,
      );
    });
  });

  it("Dokku connects a container before its start, renames it, and the host's nginx reaches it", async () => {
    await world.on('h1', 'skein network create dokku --host-access');
    for (const version of ['one', 'two']) {
      await world.on(
        'h1',
        `docker create --name app.web.1.upcoming --network dokku ${webServer(version)}
         docker network connect --alias app.web apps app.web.1.upcoming; docker start app.web.1.upcoming
         ! docker rename app.web.1 app.web.1.former || true
         docker rename app.web.1.upcoming app.web.1; docker rm -f app.web.1.former`,
      );
      const ofNginx = `busybox ${get(addressIn('dokku', 'app.web.1'))}`;
      expect(await soon(() => world.on('h1', ofNginx))).toBe(version);
      for (const name of ['app.web', 'app.web.1'])
        await soon(async () =>
          expect(await world.on('h2', `docker exec far ${get(name)}`)).toBe(version),
        );
    }
  });

  it('a prune leaves the networks, and their running containers', async () => {
    await world.on('h2', 'docker system prune --force');
    expect(await world.on('h2', `docker exec far ${get('db')}`)).toBe('db');
    const client = `docker run --rm --network dokku busybox ${get('app.web.1')}`;
    expect(await soon(() => world.on('h2', client))).toBe('two');
  });

  it('Dokploy creates a swarm on each server, whose services share a network of Skein', async () => {
    await world.on('h1', 'skein network create web');
    for (const host of both) {
      await world.on(
        host,
        `docker swarm init --advertise-addr 192.0.2.${host.slice(1)}
         docker network create --driver overlay --attachable dokploy-network
         skein docker enable-swarm`,
      );
      await soon(() => world.on(host, 'docker network inspect web_swarm'));
      const networks = '--network dokploy-network --network web_swarm --endpoint-mode dnsrr';
      await world.on(
        host,
        `docker service create -d --no-resolve-image --name app-${host} ${networks} ${webServer(host)}`,
      );
    }
    const inTask = 'docker exec $(docker ps -q -f name=app-h1)';
    expect(await soon(() => world.on('h1', `${inTask} ${get('app-h2')}`))).toBe('h2');
    const ofTraefik = `docker run --rm --network dokploy-network busybox ${get('app-h1')}`;
    expect(await soon(() => world.on('h1', ofTraefik))).toBe('h1');
  });
});
