// The schemas say which settings exist. The programs' list of names is written from them, and
// docs/reference/configuration.md has the same settings, values and defaults. For the command line
// and Compose, the variables that are read there take the place of a schema.

import { describe, expect, it } from '@jest/globals';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { z } from 'zod';
import { consensusSchema } from '../../apps/consensus/src/consensus.config';
import { gatewayConfigSchema } from '../../apps/gateway/src/gateway.config';
import { hostAgentConfigSchema } from '../../apps/host-agent/src/host-agent.config';
import { ipamConfigSchema } from '../../apps/ipam/src/ipam.config';
import { registryConfigSchema } from '../../apps/registry/src/registry.config';
import { singleConfigSchema } from '../../apps/single/src/single.config';
import { commonSchema, environmentName } from '../../libs/service/service-boot/src/configuration';

const root = new URL('../..', import.meta.url).pathname;
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Rows of the table below a heading, as their cells. */
function rowsBelow(heading: string): string[][] {
  const [, section = ''] = read('docs/reference/configuration.md').split(`\n## ${heading}\n`);
  const [table = ''] = section.split('\n## ');
  return [...table.matchAll(/^\| `(?:SKEIN|OTEL)_.*\|$/gm)].map(([row]) =>
    row
      .slice(1, -1)
      .split('|')
      .map((cell) => cell.trim()),
  );
}

const bare = (cell: string | undefined): string => (cell ?? '').replaceAll('`', '');
const namesBelow = (heading: string): string[] => rowsBelow(heading).map(([name]) => bare(name));

const namesIn = (text: string, pattern: RegExp): string[] =>
  [...new Set([...text.matchAll(pattern)].map(([, name = '']) => name))].toSorted();

const schemas = {
  common: commonSchema,
  consensus: consensusSchema,
  ipam: ipamConfigSchema,
  registry: registryConfigSchema,
  gateway: gatewayConfigSchema,
  'host-agent': hostAgentConfigSchema,
  single: singleConfigSchema,
};

/** The command line has no schema: each command reads the variables that it needs. */
function readByCommands(): string[] {
  const sources = readdirSync(join(root, 'apps/cli/src'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
    .map((path) => read(join('apps/cli/src', path)));
  return namesIn(sources.join('\n'), /\b(?:env|environment)\['(SKEIN_\w+)'\]/g);
}

it('the list of names is current; `npm run docs` writes it', () => {
  const ofSchemas = Object.entries(schemas).map(([program, { shape }]) => {
    const variables = Object.keys(shape).map(environmentName);
    return [program, variables.filter((name) => name.startsWith('SKEIN_')).toSorted()] as const;
  });
  const compose = namesIn(read('docker-compose.yml'), /\$\{(SKEIN_\w+):-/g);
  const names = { ...Object.fromEntries(ofSchemas), cli: readByCommands(), compose };
  const path = 'libs/platform/machine/src/generated/setting-names.ts';
  const text = `// Generated from the schemas of the settings by \`npm run docs\`. Do not edit.

/** The names of all settings by their reader, since no program loads the schemas of the others. */
export const settingNames = ${JSON.stringify(names, null, 2)};
`;
  if (process.env['SKEIN_WRITE_DOCS'] === '1') writeFileSync(join(root, path), text);
  expect(read(path)).toBe(text);
});

describe.each(Object.entries(schemas))('docs/reference/configuration.md, %s', (program, schema) => {
  const heading = program === 'common' ? 'Every service' : program;
  const fields = new Map(
    Object.entries<z.ZodType>(schema.shape).map(([field, of]) => [environmentName(field), of]),
  );

  it('names every setting, and no others', () => {
    expect(namesBelow(heading).toSorted()).toEqual([...fields.keys()].toSorted());
  });

  it.each(rowsBelow(heading).map(([name, values, fallback]) => [bare(name), values, fallback]))(
    '%s takes %s, by default %s',
    (name = '', values = '', fallback = '') => {
      const field = fields.get(name);
      const takes = (text: unknown): boolean => field?.safeParse(text).success ?? false;
      const [, least, most] = /^(\d+) to (\d+)$/.exec(values) ?? [];
      if (least !== undefined && most !== undefined) {
        const around = [Number(least) - 1, Number(least), Number(most), Number(most) + 1];
        expect(around.map((n) => takes(String(n)))).toEqual([false, true, true, false]);
      } else if (values.startsWith('`')) {
        const listed = [...values.matchAll(/`(\w+)`/g)].map(([, value]) => value);
        expect([...listed, 'otherwise'].filter(takes)).toEqual(listed);
      }
      expect(takes(undefined)).toBe(fallback !== 'required');
      if (fallback.startsWith('`')) {
        expect(field?.parse(undefined)).toEqual(field?.parse(bare(fallback)));
      }
      if (fallback === '–') {
        expect([undefined, [], {}]).toContainEqual(field?.parse(undefined));
      }
    },
  );
});

describe('docs/reference/configuration.md', () => {
  it('has what the command line reads', () => {
    expect(namesBelow('The command line').toSorted()).toEqual(readByCommands());
  });

  it('has what Compose reads, with its defaults', () => {
    const text = read('docker-compose.yml');
    const reads = namesIn(text, /\$\{((?:SKEIN|OTEL)_\w+:-[^}]*)\}/g);
    const shown = rowsBelow('Compose').map(
      ([name, fallback]) => `${bare(name)}:-${bare(fallback).replace('–', '')}`,
    );
    expect(shown.toSorted()).toEqual(reads);
  });
});
