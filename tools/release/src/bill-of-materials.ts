// The CycloneDX list of what the packages contain, for scanners of vulnerabilities and licenses.

import { join } from 'node:path';
import { digestOf, put, type Component, type Job, type Package } from './job';

/** Returns the name of the file. */
export function writeBillOfMaterials({ build, out }: Job, packages: readonly Package[]): string {
  const { version, committedAt } = build;
  const all = packages.flatMap(({ components }) => components);
  const libraries = [...new Map(all.map((each) => [each.purl, each])).values()];
  const bill = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: {
      timestamp: new Date(committedAt * 1_000).toISOString(),
      component: {
        type: 'application',
        'bom-ref': 'skein',
        name: 'skein',
        version,
        licenses: [{ expression: 'Apache-2.0' }],
      },
    },
    components: [
      ...packages.map(({ name }) => ({
        type: 'file',
        'bom-ref': name,
        name,
        hashes: hashesOf(digestOf('sha256', join(out, name))),
      })),
      ...libraries.map(entryOf),
    ],
    dependencies: [
      { ref: 'skein', dependsOn: packages.map(({ name }) => name) },
      ...packages.map(({ name, components }) => ({
        ref: name,
        dependsOn: components.map(({ purl }) => purl),
      })),
    ],
  };
  const name = `skein-${version}.cdx.json`;
  put(join(out, name), `${JSON.stringify(bill, null, 2)}\n`);
  return name;
}

const hashesOf = (sha256: string) => [{ alg: 'SHA-256', content: sha256 }];

function entryOf({ name, version, purl, license, sha256 }: Component) {
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    ...(license !== undefined && { licenses: [{ expression: license }] }),
    ...(sha256 !== undefined && { hashes: hashesOf(sha256) }),
  };
}
