// The npm packages that a build contains, with their licenses.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const packageFolder = /^.*\/node_modules\/(@[^/]+\/)?[^/]+(?=\/)/;

/**
 * @param {string[]} files Paths of the files that went into the build.
 * @returns {import('../setup/contents.mjs').Component[]}
 */
export function npmComponents(files) {
  const folders = new Set(files.flatMap((file) => packageFolder.exec(file)?.[0] ?? []));
  const components = [...folders].map(componentIn);
  return [...new Map(components.map((each) => [each.purl, each])).values()];
}

function componentIn(folder) {
  const read = (file) => readFileSync(join(folder, file), 'utf8');
  const { name, version, license, author } = JSON.parse(read('package.json'));
  if (typeof license !== 'string') throw new Error(`${name} ${version} names no license`);
  const texts = readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(licen[cs]e|copying|notice)/i.test(entry.name))
    .map((entry) => entry.name)
    .sort()
    .map(read);
  const by = author === undefined ? '' : `, by ${author.name ?? author}`;
  const text = texts.join('\n') || `License: ${license}${by}. The package has no license file.`;
  return { name, version, license, purl: `pkg:npm/${name.replace('@', '%40')}@${version}`, text };
}
