import { afterAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unitSettings } from './unit-settings';

const folder = mkdtempSync(join(tmpdir(), 'skein-manager-'));
writeFileSync(join(folder, 'ipam.env'), "SKEIN_LOG_LEVEL='debug'\nSKEIN_METRICS_PORT=9101\n");
afterAll(() => rmSync(folder, { recursive: true }));

it('gives a service its own credentials, inbox and data folder', () => {
  // As the template of the unit sets them.
  const shared = { SKEIN_NATS_INBOX: '_INBOX.manager', SKEIN_DATA_DIR: '/var/lib/skein-manager' };
  expect(unitSettings('registry', shared, folder)).toEqual({
    SKEIN_NATS_CREDS: join(folder, 'registry.creds'),
    SKEIN_NATS_INBOX: '_INBOX.registry',
    SKEIN_DATA_DIR: '/var/lib/skein-registry',
    SKEIN_HOST_SIGNING_KEY: join(folder, 'hosts.nk'),
  });
});

it.each([
  ['ipam', 'debug', '9101'],
  ['gateway', 'warn', undefined],
])("lets ipam's file win over the common settings, for ipam alone: %s", (name, level, port) => {
  const settings = unitSettings(name, { SKEIN_LOG_LEVEL: 'warn' }, folder);
  expect([settings['SKEIN_LOG_LEVEL'], settings['SKEIN_METRICS_PORT']]).toEqual([level, port]);
});
