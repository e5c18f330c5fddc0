import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { cases } from './netlink-watch-cases';
import { lackingNamespaces, runScenario } from '../support/run-scenario';

describeWherePossible(await lackingNamespaces(), 'the watch of a namespace', () => {
  let noticed: Record<string, boolean>;

  beforeAll(async () => {
    noticed = await runScenario('netlink/netlink-watch-scenario', []);
  });

  it.each(cases)('counts `%s` as a change: %s', (command, isChange) => {
    expect(noticed[command]).toBe(isChange);
  });
});
