// What the step `spares` adds to the scene on h2: systemd units that create their containers at
// each boot, and a service `api` of Podman.

import { soon } from '../checks';
import { busyboxArchive } from '../host-setup';
import { returnMs, sideNetwork, type Scene } from './scene';

export type Runtime = 'docker' | 'podman';

/** Without an init process it ignores SIGTERM, and so serves until the end of its stop. */
const server = 'httpd -f -h /etc';

export function runtimesOf({ hasPodman }: Scene): Runtime[] {
  return hasPodman ? ['docker', 'podman'] : ['docker'];
}

/** Each is also the name of its container or service. */
function unitsOf(scene: Scene): string[] {
  return runtimesOf(scene).flatMap((runtime) => [`run-${runtime}`, `compose-${runtime}`]);
}

export function startApi(number: number): string {
  const names = `--name api-${number} --hostname api-${number} --network-alias api`;
  // Without a check, a container of Podman gets connections before its program listens.
  return `podman run -d ${names} --label skein.alias.api.check=tcp:80 --network ${sideNetwork} busybox ${server}`;
}

/** No unit has `Restart=`, so its first try must succeed. */
function writeUnit(name: string, service: readonly string[]): string {
  const lines = [
    ...['[Unit]', 'Wants=docker.service', 'After=docker.service skein.target'],
    ...['[Service]', ...service],
    ...['[Install]', 'WantedBy=multi-user.target'],
  ];
  return `echo '${lines.join('\n')}' >/etc/systemd/system/${name}.service`;
}

function writeUnits(runtime: Runtime): string {
  const run = writeUnit(`run-${runtime}`, [
    `ExecStart=${runtime} run --rm --init --name run-${runtime} --network ${sideNetwork} busybox ${server}`,
    `ExecStop=${runtime} stop run-${runtime}`,
  ]);
  const compose = writeUnit(`compose-${runtime}`, [
    ...['Type=oneshot', 'RemainAfterExit=yes', `WorkingDirectory=/root/${runtime}`],
    `ExecStart=${runtime}-compose up -d`,
    `ExecStop=${runtime}-compose down`,
  ]);
  return `${run}; ${compose}; mkdir /root/${runtime}; echo '
version: "2.4"
services:
  compose-${runtime}: { image: busybox, command: ${server}, init: true, networks: [own, ${sideNetwork}] }
networks:
  own: { driver: skein${runtime === 'docker' ? ', ipam: { driver: skein }' : ''} }
  ${sideNetwork}: { external: true }' >/root/${runtime}/docker-compose.yml`;
}

export async function addUnits(scene: Scene): Promise<void> {
  const { hosts, hasPodman } = scene;
  await hosts.on(
    'h2',
    `${busyboxArchive} | docker import - busybox
     ${runtimesOf(scene).map(writeUnits).join('\n')}
     systemctl -q enable --now ${unitsOf(scene).join(' ')}`,
  );
  if (hasPodman) {
    await hosts.on('h2', `${startApi(1)}; ${startApi(2)}`);
    await hosts.on('h3', `${busyboxArchive} | podman import -q - busybox`);
  }
  await untilUnitsServe(scene);
}

export async function untilUnitsServe(scene: Scene): Promise<void> {
  const { hosts } = scene;
  for (const unit of unitsOf(scene)) {
    const fetch = `docker exec probe-h3 curl -fsS -m 2 http://${unit}/hostname`;
    await soon(() => hosts.on('h3', fetch), returnMs).catch(async (cause: unknown) => {
      const log = await hosts.on('h2', `journalctl -q -n 12 -o cat -u ${unit}`);
      throw new Error(`${unit} does not serve: ${String(cause)}\n${log}`, { cause });
    });
  }
}

export async function removeUnits(scene: Scene): Promise<void> {
  await scene.hosts.bootAgain('h2');
  await scene.hosts.on(
    'h2',
    `for unit in ${unitsOf(scene).join(' ')}; do
       systemctl -q disable --now $unit; rm /etc/systemd/system/$unit.service
     done
     systemctl reset-failed 'run-*'; rm -rf /root/docker /root/podman
     ${scene.hasPodman ? 'podman rm --force --time 0 --filter name=api-' : ''}`,
  );
}
