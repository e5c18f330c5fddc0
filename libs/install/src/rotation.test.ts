import { expect, it } from '@jest/globals';
import { alertKeyOf } from '@skein/authority';
import { createCluster } from './cluster-keys';
import { registrySettings } from './manager-files';
import { withStages } from './rotation';

it('keeps the key of the alerts through two replacements of all secrets', async () => {
  const { secrets, access } = await createCluster(1);
  const once = (await withStages(secrets, access, 2)).upcoming!.at(-1)!;
  const twice = (await withStages(once, once.access!, 3)).upcoming!.at(-1)!;
  expect(twice.keys.hosts).not.toBe(secrets.keys.hosts);
  expect(registrySettings(twice.keys, [])['SKEIN_ALERT_KEY']).toBe(alertKeyOf(secrets.keys));
});
