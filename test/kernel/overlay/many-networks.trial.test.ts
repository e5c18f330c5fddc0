import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { runScenario, lackingNamespaces } from '../support/run-scenario';

interface Observations {
  readonly faults: string[];
  readonly again: string[];
  readonly gateways: string[];
  readonly left: string;
  readonly ms: Readonly<Record<'programmed' | 'lookedAt' | 'removed', number>>;
}

describeWherePossible(await lackingNamespaces(), 'two hundred networks on one host', () => {
  let observed: Observations;

  beforeAll(async () => {
    observed = await runScenario<Observations>('overlay/many-networks-scenario', [
      'support/overlay-host',
    ]);
    const told = Object.entries(observed.ms).map(([what, ms]) => `${what} in ${Math.round(ms)} ms`);
    process.stdout.write(`200 networks of one subnet: ${told.join(', ')}\n`);
  });

  it('are programmed without faults, and programming them again changes nothing', () => {
    expect(observed.faults).toEqual([]);
    expect(observed.again).toEqual([]);
  });

  it('each answer on their gateway address, although all have the same one', () => {
    expect(observed.gateways).toEqual(['yes', 'yes', 'yes']);
  });

  it('leave nothing behind', () => {
    expect(observed.left).toBe('0');
  });
});
