// The configurations that Lifeguard's paper compares (DSN 2018): plain SWIM, each extension alone, all together, and Skein's own.
// α = 5, β = 6, K = 3, LAN timing. Each is written as its difference from plain SWIM.

import { swimConfig, type SwimConfig } from '@skein/swim';

export type LifeguardConfiguration =
  | 'SWIM'
  | 'LHA-Probe'
  | 'LHA-Suspicion'
  | 'Buddy System'
  | 'Lifeguard'
  | 'Skein';

/** The suspicion timeout is fixed, so no confirmations are needed or gossiped. */
const plain: Partial<SwimConfig> = {
  suspicionMultiplier: 5,
  suspicionMaxMultiplier: 1,
  confirmations: 0,
  localHealthMax: 1,
  nack: false,
  buddy: false,
  stallMs: Infinity,
  silenceMs: Infinity,
};

const probe: Partial<SwimConfig> = { localHealthMax: 8, nack: true };
const suspicion: Partial<SwimConfig> = { suspicionMaxMultiplier: 6, confirmations: 3 };
const buddy: Partial<SwimConfig> = { buddy: true };
const lifeguard: Partial<SwimConfig> = { ...probe, ...suspicion, ...buddy };

const differences: Record<LifeguardConfiguration, Partial<SwimConfig>> = {
  SWIM: {},
  'LHA-Probe': probe,
  'LHA-Suspicion': suspicion,
  'Buddy System': buddy,
  Lifeguard: lifeguard,
  Skein: { ...lifeguard, stallMs: 500, silenceMs: 2_000 },
};

export const lifeguardConfigurations = Object.keys(differences) as LifeguardConfiguration[];

export function lifeguardConfig(configuration: LifeguardConfiguration): Readonly<SwimConfig> {
  return swimConfig('lan', { ...plain, ...differences[configuration] });
}
