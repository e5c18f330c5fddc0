// Commands that need a clone: simulations, fuzzing, benchmarks, verification, sabotage and releases. They are in a separate bundle, which the
// installed package does not contain, and are loaded on demand.

export type { BenchFlags } from './bench-command';
export type { ReleaseFlags } from './release';
export type { Verifiable, VerifyOptions } from './verify';

export const labCommands = {
  bench: () => import('./bench-command'),
  benchWorld: () => import('@skein/bench'),
  lifeguard: () => import('./lifeguard'),
  prober: () => import('@skein/chaos'),
  release: () => import('./release'),
  sabotage: () => import('./sabotage'),
  simulate: () => import('./simulate'),
  verify: () => import('./verify'),
};
