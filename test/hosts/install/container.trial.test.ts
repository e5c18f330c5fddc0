// A worker in a container, on a host without systemd whose root is read-only.
// Runs alone: two hosts boot.

import { join } from 'node:path';
import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { busyboxArchive } from '@skein/application';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { home } from '../../support/skein-command';
import { BootedHosts, lacking, prepareMs, soon, webServer } from '../booted-hosts';
import { Laptop } from './laptop';

const count = 10;
const options = '--privileged --network host --pid host -v skein:/data';
/** Docker waits this long for each call of a driver that is missing. */
const dockerWaits = "grep -E 'Unable to (locate|connect to) plugin' /tmp/docker.log || true";
const traces = `ip -br link | sed 's/[@ ].*//'; nft list tables | grep skein; iptables -S | grep -i sk
  find /run /sys/fs/cgroup -name '*skein*' -o -path /run/netns; grep -E ' /run/netns' /proc/mounts
  pgrep -fa '[/]opt/skein|[w]ireguard-go|[s]ocat'
  for kind in container image plugin volume network; do docker $kind ls | grep skein; done; true`;

describeWherePossible(lacking ?? lackingProgram('ssh', 'openssh-client'), 'a NAS', () => {
  const world = new BootedHosts('reader');
  let laptop: Laptop;
  let tracesBefore = '';
  const onNas = (script: string): Promise<string> => world.on('h2', script);
  const findTraces = (): Promise<string> => onNas(`set +e; ${traces}`);
  const addresses = (): Promise<string> =>
    onNas(`for n in $(seq ${count}); do docker exec web$n hostname -i; done`);

  /** Each container answers another one, which has asked for its name. */
  async function expectContainers(before: string): Promise<void> {
    const calls = `for n in $(seq ${count}); do docker exec web1 wget -T 2 -qO- web$n; done`;
    await soon(async () => expect((await onNas(calls)).split('\n')).toHaveLength(count));
    expect(await addresses()).toBe(before);
    expect(await onNas(dockerWaits)).toBe('');
  }

  beforeAll(async () => {
    await world.add('h1');
    laptop = new Laptop(world.hosts);
    await laptop.meet('h1');
    await world.hosts.prepareDisk(
      'h2',
      `cp ${join(home, 'lab/application/appliance-init.sh')} own-init
       mkdir -p root/.ssh; cp "$world/laptop/key.pub" root/.ssh/authorized_keys`,
    );
    await world.hosts.boot('h2');
    await soon(() => onNas('docker version'));
    await onNas(`${busyboxArchive} | docker import - busybox; ! touch /usr/local/file`);
    tracesBefore = await findTraces();
  }, prepareMs);

  it('cannot be the only host', async () => {
    expect((await laptop.skein('install 192.0.2.2')).said).toContain('can be only a worker');
  });

  it(
    'joins by install, and doctor works there',
    async () => {
      const { code, said } = await laptop.skein('install h1 192.0.2.2');
      expect(said).toContain('Run Skein in a privileged container on h2');
      expect({ code, said }).toMatchObject({ code: 0 });
      await world.on('h1', 'skein network create shop --encrypted');
      await soon(() => world.on('h1', `docker run -d --name db --network shop ${webServer('db')}`));
      await soon(() => onNas('docker network inspect shop'));
      await onNas(
        `for n in $(seq ${count}); do
           docker run -d --name web$n --restart always --network shop ${webServer('web')}
         done`,
      );
      await soon(async () => expect(await onNas('docker exec web1 wget -T 2 -qO- db')).toBe('db'));
      expect(await onNas('docker exec skein skein doctor')).toContain('Docker');
    },
    prepareMs,
  );

  it.each(['--privileged', '--network host', '--pid host', '-v skein:/data'])(
    'names the missing option %s',
    async (option) => {
      const line = `docker run --rm ${options.replace(option, '')} skein`;
      expect(await world.refused('h2', line)).toContain(`needs the option ${option}`);
    },
  );

  it('refuses a second container, and a kernel without VXLAN', async () => {
    expect(await world.refused('h2', `docker run --rm ${options} skein`)).toContain(
      'Another container of Skein',
    );
    // The test machine's kernel cannot lose a module, so `ip` fails as it would without one.
    const ip = `#!/bin/sh\ncase "$*" in *vxlan*) exit 2 ;; esac; exec /usr/bin/ip "$@"`;
    await onNas(`install /dev/stdin /tmp/ip <<'END'\n${ip}\nEND`);
    const line = `docker run --rm ${options} -v /tmp/ip:/usr/local/bin/ip skein --check`;
    expect(await world.refused('h2', line)).toContain('The kernel does not offer VXLAN');
  });

  it(
    'loses no ping and no lookup in an upgrade',
    async () => {
      // The host then seems to have an earlier build.
      await onNas(
        `docker exec skein sed -i '2i [ "$1" != --version ] || exec echo 0.8.0' /opt/skein/skein`,
      );
      const before = await onNas('docker inspect -f {{.Id}} skein');
      const pings = 'until [ -e /done ]; do ping -c 1 -W 2 db >/dev/null; echo $?; sleep 0.1; done';
      const pinging = onNas(`docker exec web1 sh -c '${pings}'`);
      const upgrade = await laptop.skein('install h1 192.0.2.2');
      await onNas('docker exec web1 touch /done');
      expect(upgrade).toMatchObject({ code: 0, said: expect.stringContaining('Upgraded h2') });
      expect(await onNas('docker inspect -f {{.Id}} skein')).not.toBe(before);
      expect(await pinging).toMatch(/^(0\n){20,}0$/);
    },
    prepareMs,
  );

  it('gets its containers back after a restart of Docker', async () => {
    const before = await addresses();
    await onNas('pid=$(cat /run/docker.pid); kill $pid; tail --pid $pid -f /dev/null');
    await expectContainers(before);
  });

  it('gets its containers back after a power cut without a manager', async () => {
    const before = await addresses();
    await world.hosts.cutPower('h1', 'h2');
    await world.hosts.boot('h2');
    await expectContainers(before).finally(() => world.hosts.boot('h1'));
    await soon(() => onNas('docker exec skein skein doctor'));
  });

  it('tells if its plugin is off', async () => {
    await onNas('docker plugin disable skein-boot');
    const said = await onNas('docker exec skein skein doctor');
    await onNas(advised('table/hosts: docker restart', said));
    await soon(async () => expect(await onNas('docker plugin ls')).toMatch(/skein-boot.*true/));
  });

  it('leaves nothing when Skein is removed, and joins again by a variable', async () => {
    const remove = 'docker exec skein skein leave; docker stop skein; docker rm skein';
    await onNas(`for n in $(seq ${count}); do docker rm -f web$n; done`);
    await soon(() => onNas(remove));
    const { clusterToken } = JSON.parse(await world.on('h1', 'skein host token create --json'));
    await onNas(
      `docker run -d --name skein --restart always ${options} -e SKEIN_JOIN=${clusterToken} skein --host-id nas`,
    );
    await soon(async () => expect(await world.on('h1', 'skein host list')).toMatch(/^nas +up/m));
    await soon(() => onNas('docker run --rm --network shop busybox true'));

    await soon(() => onNas(remove));
    await onNas('docker volume rm skein; docker image rm -f $(docker image ls -q skein | uniq)');
    expect(await findTraces()).toBe(tracesBefore);
  });
});
