import { beforeAll, expect, it } from '@jest/globals';
import { featureNeeds } from '@skein/contracts';
import { wireguardSupport } from '@skein/netlink';
import { lackingBigTcp } from '../../support/big-tcp';
import { describeWherePossible } from '../../support/where-possible';
import { lackingNamespaces, runScenario } from '../support/run-scenario';

const lacking = (await lackingNamespaces()) ?? lackingBigTcp();
const { kind } = await wireguardSupport();
const usual = [
  'discovery',
  'rest',
  'resume',
  'small-mtu',
  'spares',
  ...featureNeeds
    .map(({ feature }) => feature)
    .filter((each) => each !== 'encryption' || kind !== 'none'),
  ...(kind === 'module' ? ['wireguard-module'] : []),
].sort();

describeWherePossible(lacking, 'an agent’s underlay on a kernel with BIG TCP', () => {
  let observed: Record<string, unknown>;

  beforeAll(async () => {
    observed = await runScenario('agent/underlay-scenario', []);
  });

  it('stays as it is without the setting', () => {
    expect(observed['untouched']).toEqual({
      mtu: 9_000,
      features: ['big-tcp-capable', ...usual].sort(),
      gsoMaxBytes: 65_536,
      limits: ['card 65536', 'joined 65536'],
    });
  });

  it('is tuned with the setting, together with the cards below it', () => {
    expect(observed['tuned']).toMatchObject({
      features: ['big-tcp', 'big-tcp-capable', ...usual].sort(),
      gsoMaxBytes: 196_608,
      limits: ['card 196608', 'joined 196608'],
    });
  });

  it('has no BIG TCP on lo, where the card is unknown', () => {
    expect(observed['loopback']).toMatchObject({ features: usual, gsoMaxBytes: 65_536 });
  });

  it('leaves nothing of its trials', () => {
    expect(observed['left']).toEqual(['']);
  });
});
