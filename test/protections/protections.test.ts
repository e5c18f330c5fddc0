// P13: crosses every protection with every event. A new one is a row in protections.ts or in events.ts.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { settled } from '../../libs/registry/test/records';
import { Cluster } from './cluster';
import { events } from './events';
import { protections } from './protections';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await Cluster.open();
});
afterEach(() => cluster.close());

describe.each(Object.entries(protections))('%s', (_name, protection) => {
  it.each(Object.entries(events))('holds through %s, or doctor warns', async (_title, event) => {
    await protection.open?.(cluster);
    await settled();
    expect(await protection.isOpen(cluster)).toBe(true);
    const backup = await cluster.backUp();
    await protection.close(cluster);
    await settled();
    expect(await protection.isOpen(cluster)).toBe(false);

    await event.run(cluster, backup);
    await settled();
    const warning = event.warning === true ? protection.warning : event.warning;
    if (warning === undefined) expect(await protection.isOpen(cluster)).toBe(false);
    if (event.warning === undefined) expect(await cluster.warnings()).toBe('');
    else expect(await cluster.warnings()).toMatch(warning ?? /confirm-restore/);
  });
});
