// `node tools/setup/pin-node.mjs` pins conda-forge's newest Node 26 and its libraries in node-pins.json, for each processor type.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { condaPlatforms, createCondaFolder, nodePins, pinsFile } from './node.mjs';

const temporary = mkdtempSync(join(tmpdir(), 'skein-pins-'));
const pins = { ...nodePins };
// On another processor type, micromamba cannot see which glibc the hosts have.
process.env.CONDA_OVERRIDE_GLIBC = '2.31';
for (const [arch, platform] of Object.entries(condaPlatforms)) {
  try {
    const asked = ['--platform', platform, '--dry-run', '--json', 'nodejs=26'];
    const { actions } = JSON.parse(
      await createCondaFolder(join(temporary, arch), temporary, asked),
    );
    pins[arch] = actions.LINK.map(
      ({ name, version, build, sha256 }) => `${name}=${version}=${build}[sha256=${sha256}]`,
    ).sort();
    console.log(`${arch}: ${pins[arch].find((each) => each.startsWith('nodejs='))}`);
  } catch (error) {
    console.error(`${arch}: its pins stay as they are, because ${error.message}`);
    process.exitCode = 1;
  }
}
rmSync(temporary, { recursive: true, force: true });
writeFileSync(pinsFile, `${JSON.stringify(pins, null, 2)}\n`);
