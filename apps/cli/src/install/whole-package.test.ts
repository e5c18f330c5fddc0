import { afterAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { demandWholeArchive, demandWholeDebianPackage } from './whole-package';

const folder = mkdtempSync(join(tmpdir(), 'skein-packages-'));
afterAll(() => rmSync(folder, { recursive: true }));

const member = (name: string, content: string): string =>
  `${name.padEnd(48)}${String(content.length).padEnd(10)}\`\n${content}${content.length % 2 ? '\n' : ''}`;
const members = [
  member('debian-binary', '2.0\n'),
  member('control.tar', 'odd'),
  member('data.tar', 'data'),
];

it.each([
  ['a Debian package', demandWholeDebianPackage, Buffer.from(`!<arch>\n${members.join('')}`)],
  ['an archive', demandWholeArchive, gzipSync('files '.repeat(100))],
])('takes %s only if no byte is missing', async (_, demandWhole, whole) => {
  const file = join(folder, 'package');
  for (let length = 1; length < whole.length; length++) {
    writeFileSync(file, whole.subarray(0, length));
    await expect(demandWhole(file)).rejects.toThrow('is incomplete or damaged');
  }
  writeFileSync(file, whole);
  await expect(demandWhole(file)).resolves.toBeUndefined();
});
