// Steps that take whole hosts away: a power cut, and the removal of Skein.

import { demandEqual, soon, timed } from './checks';
import { demandNoWaitForPlugin } from './host-setup';
import { hostIds, type HostId } from './hosts';
import { networks, networkSettings, type Step } from './step';

export const powerCut: Step = {
  name: 'power-cut',
  title: 'cut the power, and boot one host before the others',
  interrupts: true,
  // This container must stay stopped.
  prepare: async (operator) => {
    await operator.run('h2', 'stopped', `--network ${networks.back} --restart unless-stopped`);
    await operator.hosts.on('h2', 'docker stop stopped');
  },
  run: async (operator) => {
    const { hosts } = operator;
    const running = async (): Promise<string> =>
      String(
        await hosts.onAll(
          "docker ps --filter status=running --format '{{.Names}}' | sed /^swarm-/d | sort",
        ),
      );
    const before = await running();
    await hosts.cutPower(...hostIds);
    const sinceMs = Date.now();
    const docker = await timed('without the cluster, Docker ran a container', async () => {
      await hosts.boot('h2');
      await hosts.on('h2', 'systemctl start docker; docker run --rm shop true');
      await demandNoWaitForPlugin(hosts, 'h2', sinceMs);
    }).catch((thrown: unknown) => thrown as Error);
    await Promise.all([hosts.boot('h1'), hosts.boot('h3')]);
    // Only now, so that the next steps have their hosts.
    if (docker instanceof Error) throw docker;
    await soon(() => operator.skein('host list'));
    const containers = await timed('with the cluster back, all containers ran', () =>
      soon(async () => demandEqual('the running containers', await running(), before)),
    );
    await hosts.on('h2', 'docker rm stopped');
    return [docker, containers];
  },
};

/** Prints everything of Skein's on a host. */
export const leftovers = `
  find / /run -xdev -name '*skein*' ! -path /root/skein.deb ! -path /root/shop/skein.yaml ! -path '/var/lib/skein-backups*' ! -path '/var/log/*' ! -path '/var/lib/docker/*' ! -path '/run/systemd/*'
  systemctl list-units --plain --no-legend 'skein*'
  pgrep -af '/usr/lib/skei[n]' || true
  docker network ls --filter driver=skein --format 'Docker network {{.Name}}'
  nft list tables | grep skein || true
  ip -o address | grep 169.254.83.107 || true
  ${networkSettings} | diff /root/first-settings - || true`;

export const uninstall: Step = {
  name: 'uninstall',
  title: 'uninstall: under a running container, before a reboot, and without containers',
  interrupts: true,
  run: async (operator) => {
    const { hosts, client } = operator;
    const demandClean = async (host: HostId): Promise<void> =>
      demandEqual(`left on ${host}`, await hosts.on(host, leftovers), '');
    const from = client.sent;
    const sinceMs = Date.now();
    await hosts.on('h1', 'apt-get -qq purge skein');
    await client.untilServed();
    const { failed } = await client.since(from);
    demandEqual('failed requests while nginx ran', JSON.stringify(failed), '{}');
    const removal = await timed('docker rm ended', () =>
      hosts.on('h1', `docker rm -f ${operator.containerOf('nginx')} files`),
    );
    await demandNoWaitForPlugin(hosts, 'h1', sinceMs);
    await soon(() => demandClean('h1'));
    await hosts.on('h3', 'apt-get -qq purge skein');
    await hosts.cutPower('h3');
    const reboot = await timed('after a reboot, Docker answered', async () => {
      await hosts.boot('h3');
      await hosts.on('h3', 'systemctl start docker; docker ps');
    });
    await demandNoWaitForPlugin(hosts, 'h3', sinceMs);
    await soon(() => demandClean('h3'));
    await hosts.on('h2', 'docker rm -f $(docker ps -aq); apt-get -qq purge skein');
    await demandClean('h2');
    return [
      'no request failed while nginx ran',
      removal,
      reboot,
      'nothing of Skein was left on any host',
    ];
  },
};
