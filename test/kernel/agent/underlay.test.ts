import { beforeAll, expect, it } from '@jest/globals';
import { featureNeeds } from '@skein/contracts';
import { wireguardSupport } from '@skein/netlink';
import { lackingBigTcp } from '../../support/big-tcp';
import { describeWherePossible } from '../../support/where-possible';
import { lackingNamespaces, runScenario } from '../support/run-scenario';

const lacking = (await lackingNamespaces()) ?? (process.getuid?.() === 0 ? null : 'needs root');
/** On a kernel without it, the agent must report no BIG TCP, and must leave the card alone. */
const hasBigTcp = lackingBigTcp() === null;
/** The agent sets no size on its devices if the kernel knows only its default. */
const usualBytes = hasBigTcp ? 65_536 : undefined;
const { kind } = await wireguardSupport();
const usual = [
  ...featureNeeds
    .map(({ feature }) => feature)
    .filter((each) => each !== 'encryption' || kind !== 'none'),
  ...(kind === 'module' ? ['wireguard-module'] : []),
].sort();

const title = `an agent’s underlay on a kernel ${hasBigTcp ? 'with' : 'without'} BIG TCP`;

describeWherePossible(lacking, title, () => {
  let observed: Record<string, unknown>;

  beforeAll(async () => {
    observed = await runScenario('agent/underlay-scenario', []);
  });

  it('stays as it is without the setting', () => {
    expect(observed['untouched']).toEqual({
      mtu: 9_000,
      features: hasBigTcp ? ['big-tcp-capable', ...usual].sort() : usual,
      gsoMaxBytes: usualBytes,
      limits: ['card 65536', 'joined 65536'],
    });
  });

  if (hasBigTcp)
    it('is tuned with the setting, together with the cards below it', () => {
      expect(observed['tuned']).toMatchObject({
        features: ['big-tcp', 'big-tcp-capable', ...usual].sort(),
        gsoMaxBytes: 196_608,
        limits: ['card 196608', 'joined 196608'],
      });
    });
  else
    it('stays as it is with the setting too', () => {
      expect(observed['tuned']).toEqual(observed['untouched']);
    });

  it('has no BIG TCP on lo, where the card is unknown', () => {
    const { features, gsoMaxBytes } = observed['loopback'] as Record<string, unknown>;
    expect([features, gsoMaxBytes]).toEqual([usual, usualBytes]);
  });

  it('leaves nothing of its trials', () => {
    expect(observed['left']).toEqual(['']);
  });
});
