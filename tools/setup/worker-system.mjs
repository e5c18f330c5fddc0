// Unpacks the files of Debian that the image of a worker has besides Skein. No package's script runs,
// so this needs neither root nor an emulator for another processor type.
import { createHash } from 'node:crypto';
import { globSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { writeContents } from './contents.mjs';
import { debianArchitectures, dependenciesOf, unpackDebianPackages } from './debian.mjs';
import { run } from './process.mjs';

const suite = 'trixie';
const packages = [
  // For scripts. `ldd`, with which Skein makes its plugins for Docker, is one of bash.
  ...['base-files', 'dash', 'bash', 'coreutils', 'grep', 'sed', 'tar', 'libc-bin', 'socat'],
  // For the agent.
  ...['util-linux', 'mount', 'iproute2', 'nftables', 'iptables', 'iputils-ping', 'wireguard-go'],
  // For Node.
  ...['libstdc++6', 'libatomic1'],
];

/** A copy from an earlier month is fetched again, so that a release gets Debian's fixes. */
export const workerSystemPin = () => `${suite} ${packages} ${new Date().toISOString().slice(0, 7)}`;

/** @returns {Promise<string>} A root folder. */
export async function unpackWorkerSystem(arch, temporary) {
  const architecture = debianArchitectures[arch];
  const names = await dependenciesOf(packages, temporary, suite, architecture);
  const root = await unpackDebianPackages(names, temporary, suite, architecture);
  // The scripts of the package would make these links.
  for (const family of ['iptables', 'ip6tables']) {
    for (const ending of ['', '-save', '-restore'])
      symlinkSync(`${family}-nft${ending}`, join(root, 'usr/sbin', `${family}${ending}`));
  }
  const unused = ['usr/share/{man,info,locale}', 'usr/share/doc/*/!(copyright)', 'usr/lib/*/gconv'];
  for (const path of globSync(unused, { cwd: root }))
    rmSync(join(root, path), { recursive: true, force: true });
  const files = globSync(join(root, '../*.deb'));
  writeContents(root, await Promise.all(files.map((file) => componentOf(file, architecture))));
  return root;
}

/** Its license stays in the image, below /usr/share/doc. */
async function componentOf(file, architecture) {
  const shown = await run('dpkg-deb', ['--show', '--showformat=${Package} ${Version}', file]);
  const [name, version] = shown.trim().split(' ');
  const purl = `pkg:deb/debian/${name}@${encodeURIComponent(version)}?arch=${architecture}`;
  const sha256 = createHash('sha256').update(readFileSync(file)).digest('hex');
  return { name, version, purl, sha256 };
}
