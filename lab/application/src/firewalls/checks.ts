// The checks of one host, in their order.

import { advised, commandsIn, isStep } from '@skein/advice';
import { demand, demandEqual, soon } from '../checks';
import { busyboxArchive } from '../host-setup';
import { checkDevice } from './devices';
import { checkEgress } from './egress';
import { explainCells } from './explained';
import { followManual } from './manual';
import { openOwnPorts } from './own-ports';
import {
  namespaceCommand,
  places,
  privatePort,
  publicAddresses,
  replaceBridges,
  runCommand,
  startWithBridges,
} from './places';
import type { NamedCells, Row } from './rows';
import { checkReload, checkSideDoors, checkWithoutJump, mappedVaultPorts } from './side-doors';
import { isClosedByDesign, type Cell, type Site } from './table';

interface Check {
  readonly name: string;
  /** The later checks cannot run without it. */
  readonly isNeeded?: true;
  /** Throws if something is wrong. Returns what it has seen. */
  readonly run: () => Promise<string>;
}

const vaultPorts = { outside: 8006, host: 8007 };

/** Under `deny`, only `outside` may use one of its ports, and only `host` the other. */
const startVault = `
skein network create vault --subnet 10.84.9.0/24 --subnet fd84:9::/64 --policy deny
skein policy allow vault --from outside --to vault --port 80
skein policy allow vault --from host --to vault --port 81
${runCommand('vault', `--network vault -p ${mappedVaultPorts.outside}:80 -p ${mappedVaultPorts.host}:81 --label skein.publish=${vaultPorts.outside}:80,${vaultPorts.host}:81`)}`;

/** Returns the cells of `found` that are wrong, given the same table with bridges. */
function wrongCells(control: readonly Cell[], found: readonly Cell[]): Cell[] {
  const openWithBridges = new Set(control.flatMap(({ name, isOpen }) => (isOpen ? name : [])));
  return found.filter((cell) => {
    if (cell.isOpen) return !openWithBridges.has(cell.name);
    return openWithBridges.has(cell.name) && !isClosedByDesign(cell);
  });
}

const textOf = (cells: readonly Cell[]): string =>
  cells.map(({ name, isOpen }) => `\n  ${name} is ${isOpen ? 'open' : 'closed'}`).join('');
const countOpen = (cells: readonly Cell[]): string =>
  `${cells.filter(({ isOpen }) => isOpen).length} of ${cells.length} cells are open`;

export function checksOf(site: Site, row: Row, debianPackage: string): Check[] {
  const { hosts, host } = site;
  const { named = [], untilMended = [] } = row;
  let control: Cell[] = [];
  let found: Cell[] = [];
  let printedByInit = '';

  const doctor = async (options = ''): Promise<string> =>
    (await hosts.try(host, `skein doctor ${options}`)).stdout;

  const compare = async (expected: readonly NamedCells[]): Promise<string> => {
    found = await site.measure();
    const wrong = wrongCells(control, found);
    const printed = expected.length === 0 ? '' : await doctor('--all');
    const said = expected.filter(({ says }) => printed.includes(says));
    demand(said.length === expected.length, `doctor does not name the rules: ${printed}`);
    const unnamed = wrong.filter((cell) => !said.some(({ covers }) => covers(cell)));
    demand(unnamed.length === 0, `unlike with bridges:${textOf(unnamed)}`);
    return `${countOpen(found)}; doctor names the ${wrong.length} that differ`;
  };

  const reboot = async (): Promise<void> => {
    await hosts.shutDown(host);
    await hosts.boot(host);
    await site.on('systemctl start docker; podman start --all');
    // Before Docker 29, the agent starts the containers after Docker has answered.
    await soon(() => site.on('[ -z "$(docker ps -qf status=exited)" ]'));
    const failed = await hosts.try(host, 'systemctl is-failed nftables at-boot');
    if (failed.code === 0)
      throw new Error(await site.on('journalctl -n 9 -b -u nftables -u at-boot'));
  };

  const saveAndReboot = async (afterSaving = ''): Promise<void> => {
    if (row.save === undefined) return;
    await site.on(`${row.save}\n${afterSaving}`);
    await reboot();
  };

  const withBridges = async (): Promise<string> => {
    await hosts.boot(host);
    await hosts.outside('cp "$2" "$world/$1/root/root/skein.deb"', host, debianPackage);
    await site.on(
      `systemctl start at-boot; ${row.setUp ?? ''}
       systemctl start docker; ${row.afterDocker ?? ''}
       ${busyboxArchive} >/root/image; docker import /root/image busybox; podman import -q /root/image busybox
       ${startWithBridges}`,
    );
    await saveAndReboot();
    control = await site.measure();
    const isOpen = (name: string): boolean =>
      control.some((cell) => cell.name === name && cell.isOpen);
    for (const name of ['app → web, private, ipv6', 'app → internet, private, ipv4'])
      demand(isOpen(name), `${name} is closed even with bridges`);
    return countOpen(control);
  };

  const followAdvice = async (step: string): Promise<void> => {
    const advice = async () => commandsIn(await doctor()).filter((line) => isStep(step, line));
    await soon(async () => advised(step, await doctor()));
    await soon(async () => {
      const commands = new Set(await advice());
      for (const command of commands) await site.on(command);
      demand(commands.size === 0, `doctor still advises ${[...commands].join('; ')}`);
    });
  };

  const install = async (): Promise<string> => {
    printedByInit = await site.on(
      `exec 2>&1; apt-get -qq install --no-install-recommends /root/skein.deb
       ${replaceBridges}
       ${startVault}
       ${row.afterSkein ?? ''}`,
    );
    if (row.advice !== undefined) await followAdvice(row.advice);
    // The saved copy of this port would take the clients of the host's own server.
    const stale = `${privatePort}:80`;
    if (row.save !== undefined) await site.on(`skein service publish shop app ${stale}`);
    await saveAndReboot('skein service unpublish shop app all');
    await soon(() => site.on(`busybox wget -T 2 -qO- 127.0.0.1:${vaultPorts.host}`));
    return site.on('skein --version');
  };

  const mend = async (): Promise<string> => {
    const commands = new Set(
      [...(await doctor()).matchAll(/DOCKER-USER.*?: run `([^`]+)`/g)].map(
        ([, command = '']) => command,
      ),
    );
    if (row.remedy !== undefined) advised(row.remedy, [...commands].join('\n'));
    for (const command of commands) await site.on(command);
    await soon(async () => {
      const printed = await doctor();
      demand(!/iptables|ufw/.test(printed), `doctor still warns: ${printed}`);
    });
    return `after ${commands.size} commands, ${await compare(named)}`;
  };

  const countAsOutside = async (): Promise<string> => {
    const targets = Object.values(publicAddresses).flatMap((address) =>
      [vaultPorts.outside, vaultPorts.host].map((port) => ({ address, port })),
    );
    const containers = places.filter(({ name }) =>
      ['app', 'web', 'docker', 'podman'].includes(name),
    );
    const tries = containers.map(async (place) => {
      const answers = await site.fetch(await site.on(namespaceCommand(place)), targets);
      // The host's firewall may keep the container from all published ports.
      const expected = Object.keys(publicAddresses).flatMap((family) => [
        found.some(
          ({ name, isOpen }) => isOpen && name === `${place.name} → api, published, ${family}`,
        ),
        false,
      ]);
      const admitted = answers.map(({ page }) => page === 'vault');
      demandEqual(`${place.name} as outside and as host`, String(admitted), String(expected));
    });
    await Promise.all(tries);
    return 'containers that call their own host count as outside, and never as host';
  };

  const uninstall = async (): Promise<string> => {
    const names = places.flatMap(({ name, kind }) => (kind === 'skein' ? name : []));
    await site.on(`docker rm -f vault ${names.join(' ')}; apt-get -qq purge skein`);
    await soon(() => site.on('test ! -e /var/lib/skein-cleanup'));
    await reboot();
    const tables = await site.on('nft list tables');
    demand(tables.includes('inet own') && !tables.includes('skein'), `the host has ${tables}`);
    return "after a reboot, the host has the operator's saved rules, and none of Skein";
  };

  return [
    { name: 'bridges', isNeeded: true, run: withBridges },
    { name: 'install', isNeeded: true, run: install },
    { name: 'table', run: () => compare([...named, ...untilMended]) },
    { name: 'explain', run: () => explainCells(site, found) },
    ...(untilMended.length > 0 ? [{ name: 'remedy', run: mend }] : []),
    ...(row.name === 'ufw-docker'
      ? [
          { name: 'reload', run: () => checkReload(site) },
          { name: 'no-jump', run: () => checkWithoutJump(site) },
        ]
      : []),
    { name: 'outside', run: countAsOutside },
    ...(row.name === 'plain' ? [{ name: 'side-doors', run: () => checkSideDoors(site) }] : []),
    { name: 'egress', run: () => checkEgress(site, found) },
    { name: 'manual', run: () => followManual(site, row) },
    { name: 'device', run: () => checkDevice(site) },
    { name: 'own-ports', run: () => openOwnPorts(site, row, printedByInit) },
    ...(row.save?.includes('nft list') ? [{ name: 'uninstall', run: uninstall }] : []),
  ];
}
