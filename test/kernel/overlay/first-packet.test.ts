import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { runScenario, lackingNamespaces } from '../support/run-scenario';

describeWherePossible(await lackingNamespaces(), 'a container that waits for an address', () => {
  let observed: Record<string, unknown>;

  beforeAll(async () => {
    observed = await runScenario<typeof observed>('overlay/first-packet-scenario', []);
  });

  it.each(['new', 'returning'])('has the MAC of a %s endpoint when it is attached (P6)', (kind) => {
    const macs = [6, 6, 7, 7, 8, 8].map((number) => `02:42:0a:01:00:0${number}`);
    expect(observed[kind]).toEqual({ before: macs.map(() => 'INCOMPLETE'), after: macs });
  });

  it('can send as soon as it is attached (P6)', () => {
    expect(observed['lateLinks']).toBe(0);
  });

  it('is reached from its gateway at once if its address had another MAC before', () => {
    expect(observed['replaced']).toEqual({ before: ['yes', 'yes'], after: ['yes', 'yes'] });
  });
});
