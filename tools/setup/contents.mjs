// Says what a folder contains that others have written. `skein release` makes the copyright file and the CycloneDX list from these files.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * @typedef {object} Component
 * @property {string} name
 * @property {string} version
 * @property {string} purl Its package URL.
 * @property {string} [license] An SPDX expression.
 * @property {string} [sha256] Of the file that it came in.
 * @property {string} [text] Its license. Absent if the text of another component covers it.
 */

/**
 * Writes `components.json` and `LICENSES.txt`.
 *
 * @param {string} folder
 * @param {Component[]} components
 */
export function writeContents(folder, components) {
  const sorted = components.toSorted((one, other) => (one.purl < other.purl ? -1 : 1));
  const facts = sorted.map((each) => ({ ...each, text: undefined }));
  writeFileSync(join(folder, 'components.json'), `${JSON.stringify(facts, null, 2)}\n`);
  const notices = sorted
    .filter(({ text }) => text !== undefined)
    .map(({ name, version, text }) => `==== ${name} ${version}\n\n${text.trim()}\n`);
  writeFileSync(join(folder, 'LICENSES.txt'), notices.join('\n'));
}

/** @param {string} name `GPL-3` or `LGPL-2.1`. */
export const commonLicense = (name) =>
  readFileSync(new URL(`../../deploy/licenses/${name}`, import.meta.url), 'utf8');
