// Two users on two hosts run a project each behind root's proxy, under `deny`.
// Runs alone: hosts lose their power.

import { expect, it } from '@jest/globals';
import { addressOf } from '@skein/application';
import type { Problem } from '@skein/contracts';
import { describeWherePossible, stopAtFirstFailure } from '../../support/where-possible';
import { lacking, prepareMs, soon, webServer } from '../booted-hosts';
import { TwoUsers } from './two-users';

stopAtFirstFailure();

const users = [
  ['alice', 'h2'],
  ['bob', 'h1'],
] as const;
const server = (text: string): string =>
  `image: localhost/busybox, stop_signal: KILL, restart: always, networks: [web], command: sh -c "echo ${text} >index.html; exec httpd -f"`;
const composeFile = (user: string): string => `services:
  app: { ${server(`${user}-app`)} }
  db: { ${server(`${user}-db`)}, volumes: ["data:/data"] }
networks:
  web: { external: true }
volumes: { data: {} }`;
const quadlet = `[Container]
Image=localhost/busybox
ContainerName=wiki
Network=web
StopSignal=KILL
Exec=sh -c "echo wiki >index.html; exec httpd -f"
[Service]
Restart=always
[Install]
WantedBy=default.target`;

describeWherePossible(lacking, 'rootless projects', () => {
  const world = new TwoUsers('deny');
  const alice = (script: string): Promise<string> => world.as('alice', 'h2', script);
  const fromApp = (user: string, host: 'h1' | 'h2', name: string): Promise<string> =>
    world.as(user, host, `podman exec shop_app_1 timeout 3 wget -qO- ${name} || echo none`);

  async function expectProjectsServe(): Promise<void> {
    for (const [user, host] of users) {
      await soon(async () =>
        expect(await world.visit(`app.shop.user-${user}`)).toBe(`${user}-app`),
      );
      await soon(async () => expect(await fromApp(user, host, 'db')).toBe(`${user}-db`));
    }
  }

  it('start from equal Compose files, and each finds its own database', async () => {
    await world.on('h1', 'skein policy allow web --from proxy --to any --port 80');
    for (const [user, host] of users) {
      await world.on('h1', `skein policy allow web --from user=${user} --to user=${user}`);
      await world.on(host, `skein rootless allow ${user} --network web`);
      await world.as(
        user,
        host,
        `mkdir shop; cd shop; echo '${composeFile(user)}' >compose.yml; podman-compose up -d
         systemctl --user enable podman-restart`,
      );
    }
    await expectProjectsServe();
    expect(await world.visit('app')).toBe('none');
    expect(await fromApp('bob', 'h1', 'db.shop.user-alice')).toBe('none');
    expect(await fromApp('alice', 'h2', 'proxy')).toBe('none');
  });

  it('show the real address of the client, leave -p to Podman, and survive a reload', async () => {
    await alice(`podman run -d --name log --network web -p 8080:80 --stop-signal KILL busybox \
      sh -c 'echo log >index.html; exec httpd -fv'`);
    expect(await world.visit('log.user-alice')).toBe('log');
    const proxy = await world.on('h1', 'docker exec proxy hostname -i');
    expect(await alice('podman logs log 2>&1')).toContain(proxy);
    expect(await world.on('h1', `busybox wget -qO- ${addressOf('h2')}:8080`)).toBe('log');
    await alice('podman network reload log');
    expect(await world.visit('log.user-alice')).toBe('log');
    await alice('podman rm -f log');
  });

  it('run as a pod, with a user namespace of their own, and as a Quadlet', async () => {
    await alice(`podman pod create --network web blog; podman run -d --pod blog ${webServer('blog')}
      podman run -d --name own --userns keep-id --user 0 --network web ${webServer('own')}
      mkdir -p .config/containers/systemd; echo '${quadlet}' >.config/containers/systemd/wiki.container
      systemctl --user daemon-reload; systemctl --user start wiki`);
    for (const name of ['blog', 'own', 'wiki'])
      await soon(async () => expect(await world.visit(`${name}.user-alice`)).toBe(name));
    await alice('podman pod rm -f -t 0 blog; podman rm -f own');
  });

  it('report their health', async () => {
    const state = () => world.on('h1', 'skein service show web db.shop.user-alice');
    await alice(`podman run -d --name sick --network web --health-cmd false --health-retries 1 \
      --health-interval 1s ${webServer('sick')}`);
    await soon(async () =>
      expect(await world.on('h1', 'skein endpoint show web sick.user-alice')).toContain(
        'unhealthy',
      ),
    );
    expect(await state()).toContain('shop_db_1.user-alice');
    await alice('podman rm -f sick');
  });

  it('keep their network while the agent restarts, and a start waits for it', async () => {
    await world.on('h2', 'systemctl stop skein-agent');
    expect(await world.visit('app.shop.user-alice')).toBe('alice-app');
    const starting = alice(`podman run -d --name late --network web ${webServer('late')}`);
    await world.on('h2', 'sleep 2; systemctl start skein-agent');
    await starting;
    expect(await world.visit('late.user-alice')).toBe('late');
    await expectProjectsServe();
  });

  it('give their address back when they crash together with their monitor', async () => {
    const held = await world.heldNamespaces('h2');
    await alice("kill -9 $(podman inspect -f '{{.State.ConmonPid}} {{.State.Pid}}' late)");
    await soon(async () => expect(await world.names()).not.toContain('late.user-alice'));
    await soon(async () => expect(await world.heldNamespaces('h2')).toBe(held - 1));
    // Podman's first attempt finds that the monitor is gone.
    await alice('podman rm -f late || podman rm -f late');
  });

  it('show no warning, and name their users', async () => {
    await soon(async () => {
      const listed = await world.on('h1', 'skein problem list --json');
      const { problems } = JSON.parse(listed) as { problems: Problem[] };
      const shown = problems.filter(({ isNote, code }) => !isNote && code !== 'connection_denied');
      expect(shown.map(({ detail }) => detail)).toEqual([]);
    });
    expect(await world.on('h1', 'skein access list')).toMatch(
      /web\/alice +rootless-user +alice@h2/,
    );
    expect(await world.on('h1', 'skein events --from 1')).toContain('wiki.user-alice');
  });

  it(
    'start after a power cut, without a manager',
    async () => {
      await world.hosts.cutPower('h1', 'h2');
      await world.hosts.boot('h2');
      await soon(async () => expect(await fromApp('alice', 'h2', 'db')).toBe('alice-db'));
      await soon(async () => expect(await fromApp('alice', 'h2', 'wiki')).toBe('wiki'));
      await world.hosts.boot('h1');
      await expectProjectsServe();
    },
    prepareMs,
  );

  it('leave no endpoint and no namespace after a logout', async () => {
    await world.on(
      'h2',
      'rm /var/lib/systemd/linger/alice; systemctl stop user@1000; systemctl stop user-runtime-dir@1000',
    );
    await soon(async () => {
      expect((await world.names()).join()).not.toContain('user-alice');
      expect(await world.heldNamespaces('h2')).toBe(0);
      expect(await world.on('h1', 'skein endpoint list web --stopped')).not.toContain('user-alice');
    });
    expect(await world.visit('app.shop.user-bob')).toBe('bob-app');
    await world.on('h2', 'systemctl start user@1000');
    await expectProjectsServe();
  });

  it('lose their endpoints with the permission, and can still be removed', async () => {
    await world.on('h2', 'skein rootless remove alice');
    expect(await world.heldNamespaces('h2')).toBe(0);
    expect(await alice('podman exec shop_app_1 ip -o link')).not.toContain('eth0');
    await soon(async () => expect((await world.names()).join()).not.toContain('user-alice'));
    await alice('systemctl --user stop wiki; cd shop; podman-compose down');
  });
});
