import { afterAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { managerParts } from './manager-parts';

const folder = mkdtempSync(join(tmpdir(), 'skein-manager-'));
writeFileSync(join(folder, 'ipam.env'), "SKEIN_LOG_LEVEL='debug'\nSKEIN_METRICS_PORT=9101\n");
afterAll(() => rmSync(folder, { recursive: true }));

it('gives each service its own credentials, inbox and data folder', () => {
  // As the template of the unit sets them.
  const shared = { SKEIN_NATS_INBOX: '_INBOX.manager', SKEIN_DATA_DIR: '/var/lib/skein-manager' };
  expect(managerParts(shared, folder)).toMatchObject(
    ['consensus', 'ipam', 'registry', 'gateway'].map((name) => ({
      name,
      settings: {
        SKEIN_NATS_CREDS: join(folder, `${name}.creds`),
        SKEIN_NATS_INBOX: `_INBOX.${name}`,
        SKEIN_DATA_DIR: `/var/lib/skein-${name}`,
      },
    })),
  );
});

it("lets a service's file win over the common settings, for that service alone", () => {
  const parts = managerParts({ SKEIN_LOG_LEVEL: 'warn' }, folder);
  expect(
    parts.map(({ settings }) => [settings['SKEIN_LOG_LEVEL'], settings['SKEIN_METRICS_PORT']]),
  ).toEqual([
    ['warn', undefined],
    ['debug', '9101'],
    ['warn', undefined],
    ['warn', undefined],
  ]);
});

it('runs no consensus beside an external etcd', () => {
  const parts = managerParts({ SKEIN_STORE: 'etcd://192.0.2.9:2379' }, folder);
  expect(parts.map(({ name }) => name)).toEqual(['ipam', 'registry', 'gateway']);
});
