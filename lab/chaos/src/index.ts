// Tests the whole system on real processes and network namespaces: a cluster under faults, with clients, pings and final checks.

export { clusterProblems } from './audit';
export { readCommitted, type Committed } from './committed';
export { runEncryption, type EncryptionReport } from './encryption/run';
export { runWitness } from './encryption/witness-main';
export { kernelFaults } from './kernel-audit';
export { runDialer } from './policy/dialer-main';
export { runPolicy, type PolicyReport } from './policy/run';
export { runProber } from './prober-main';
export type { ChaosReport, Proof } from './report';
export { runChaos } from './run';
