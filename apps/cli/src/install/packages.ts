// Finds or builds the package for each machine, and installs it there.

import { createHash } from 'node:crypto';
// eslint-disable-next-line skein/one-reader -- a package is no text
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { buildInfo, homeFolder, stateFolder } from '@skein/machine';
import { invalidField } from '../framework/invalid-field';
import { loadLab } from '../lab/load-lab';
import { checkFailed } from '../machine/machine-checks';
import type { Ssh } from '../ssh/ssh';
import type { Machine } from './survey';
import { installImage } from './worker-container';
import { demandWholeArchive, demandWholeDebianPackage } from './whole-package';

export interface Package extends Pick<Machine, 'architecture' | 'packageKind'> {
  readonly file: string;
  readonly version: string;
}

/** The description of a Debian package is at its start. */
const headBytes = 2 ** 20;
/** Long enough for the daily run of unattended-upgrades. */
const lockLimitSeconds = 300;

/** `debianHost` reads a Debian package, since this machine may have no dpkg. */
export async function describePackage(file: string, debianHost: Ssh | undefined): Promise<Package> {
  const archive = /skein-([^/]+)-linux-(amd64|arm64)(\.image)?\.tar\.gz$/.exec(file);
  if (archive) {
    await demandWholeArchive(file);
    const packageKind = archive[3] ? 'image' : 'archive';
    return { file, packageKind, version: archive[1]!, architecture: archive[2]! };
  }
  const fields = await debianHost?.run(
    `file=$(mktemp); trap 'rm $file' EXIT; cat >$file
     dpkg-deb --show --showformat '\${Package} \${Version} \${Architecture}' $file || true`,
    createReadStream(file, { end: headBytes }),
  );
  const [name, version = '', architecture = ''] = fields?.split(' ') ?? [];
  if (name === 'skein') {
    await demandWholeDebianPackage(file);
    return { file, packageKind: 'deb', version: version.replace('~', '-'), architecture };
  }
  const expected =
    "Skein's .deb for hosts with apt, or its archive or its image under its own name";
  throw invalidField('package', `'${file}' fits none of these hosts; expected ${expected}`);
}

export function versionOfPackages(given: readonly Package[]): string {
  const [version = buildInfo.version, other] = new Set(given.map((one) => one.version));
  if (other === undefined) return version;
  throw invalidField('package', `the packages have different versions: ${version} and ${other}`);
}

const fits = (one: Package, machine: Machine): boolean =>
  one.packageKind === machine.packageKind && one.architecture === machine.architecture;

/** Returns a function that finds or builds the package. Throws at once if neither can work. */
export async function packageSource(given: readonly Package[], machines: readonly Machine[]) {
  const packages = [...given];
  const lacking = machines.find((machine) => !packages.some((one) => fits(one, machine)));
  const lab = lacking && !given[0] ? await loadLab('install').catch(() => undefined) : undefined;
  if (lacking !== undefined && lab === undefined) {
    const { destination, packageKind, architecture } = lacking;
    const others = given.map(
      (one) => `, but ${one.file} is the ${one.packageKind} for ${one.architecture}`,
    );
    throw checkFailed(
      `${destination} needs Skein's ${packageKind} for ${architecture}${others[0] ?? ''}`,
      "Give it with --package FILE, or run ./skein install without that option in Skein's clone.",
    );
  }
  return async (machine: Machine): Promise<Package> => {
    const known = packages.find((one) => fits(one, machine));
    if (known !== undefined) return known;
    const { packageKind, architecture } = machine;
    const folder = join(stateFolder(homeFolder()), 'packages', `${packageKind}-${architecture}`);
    const { buildPackage } = await lab!.release();
    const file = await buildPackage(homeFolder(), folder, packageKind, architecture);
    packages.push({ file, version: buildInfo.version, packageKind, architecture });
    return packages.at(-1)!;
  };
}

/**
 * The lists of a new machine may be too old for Skein's dependencies. Neither dpkg nor an update of
 * the lists waits for a lock, and one dead source fails the update although the others have worked.
 */
const aptFunctions = `export DEBIAN_FRONTEND=noninteractive
  once_free() {
    [ -e $1 ] || return 0
    for second in $(seq ${lockLimitSeconds}); do grep -q ":$(stat -c %i $1) " /proc/locks || break; sleep 1; done
  }
  finish_dpkg() { once_free /var/lib/dpkg/lock-frontend; dpkg --force-confdef --force-confold --configure -a || true; }
  update() { once_free /var/lib/apt/lists/lock; apt-get -q update || true; }
  add() {
    apt-get -qy --no-remove --reinstall -o DPkg::Lock::Timeout=${lockLimitSeconds} "$@" install $file
  }`;

function withApt({ isHeld, isDpkgInterrupted }: Machine): string {
  const add = isHeld ? 'add --allow-change-held-packages' : 'add';
  return [
    aptFunctions,
    isDpkgInterrupted && 'finish_dpkg',
    // apt lifts the hold of a package that it installs.
    isHeld && "trap 'apt-mark hold skein' EXIT",
    `${add} || { update; ${add}; }`,
  ]
    .filter((line) => line !== false)
    .join('\n');
}

/** An upgrade restarts each unit after those that it uses, as the Debian package does. */
const fromArchive = `mkdir -p /opt /usr/local/bin; rm -rf /opt/skein.new; mkdir /opt/skein.new
  tar -xzf $file -C /opt/skein.new; /opt/skein.new/skein/skein --version
  [ ! -e /opt/skein ] || { ls /opt/skein/dist/cli.js; mv /opt/skein /opt/skein.new/old; }
  mv /opt/skein.new/skein /opt; rm -r /opt/skein.new
  command -v skein || ln -s /opt/skein/skein /usr/local/bin
  [ -e /etc/skein/host.json ] || exit 0
  systemctl start skein-upkeep
  for unit in nats manager consensus services ipam registry gateway; do systemctl try-restart skein@$unit; done
  systemctl try-restart skein-agent`;

/** Once the whole file has arrived, the installation runs to its end even without the connection. */
export async function installPackage(ssh: Ssh, machine: Machine, given: Package): Promise<void> {
  const { file, packageKind, version } = given;
  if (packageKind === 'image') return installImage(ssh, file, version);
  const hash = createHash('sha256');
  await pipeline(createReadStream(file), hash);
  const installed = await ssh.run(
    `folder=$(mktemp -d /var/tmp/skein.XXXXXX); trap 'rm -r $folder' EXIT; trap exit HUP PIPE TERM
     chmod 755 $folder; umask 022; file=$folder/skein.${packageKind}; cat >$file
     echo ${hash.digest('hex')} $file | sha256sum --check --quiet
     set +e; log=$(set -e; exec 2>&1; ${packageKind === 'deb' ? withApt(machine) : fromArchive})
     [ $? = 0 ] || { echo "$log" >&2; exit 1; }
     skein --version`,
    createReadStream(file),
  );
  if (installed.split(' ')[0] === version) return;
  throw checkFailed(
    `After the installation of ${version}, the command skein on ${ssh.destination} is ${installed}`,
    "Remove the other copy, which 'which -a skein' shows there.",
  );
}
