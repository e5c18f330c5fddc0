// One seeded simulation of whole clusters in one process, with checkers. For tests and for `skein simulate`.
//
// - `simulation.ts` is the core. `cluster`, `system` and `swim` each add processes, a workload and checkers.
// - `outages` has the processes of `system`, with container runtimes that go on while no manager answers.
// - `homes` has only the tunnels and the registry, between the routers of homes.
// - `etcd` is a model of an etcd cluster, on which `system` can run too. A test compares it with etcd.
// - The simulated processes run the product's own code on simulated ports: clock, timers, network, disk, kernel.
// - Each seed draws its own conditions: kinds and frequency of faults, limits and sizes. Later all faults stop, and the remaining
//   processes must recover and serve within a bounded time.
// - Nothing reads a real clock or real randomness, so a seed repeats a run exactly until a change of the simulator changes the order of
//   its random draws. So turn a failing seed into a scenario or a test.
// - A client whose request times out does not know the outcome; the checkers take it from the committed log.
// - Planted faults (`--plant`) prove that the checkers detect what they should.

export { EtcdState } from './etcd/etcd-state';
export { WatchStream } from './etcd/watch-stream';
export { checkLinearizable } from './linearizability';
export type { Operation, SequentialModel } from './linearizability';
export { Random } from './random';
export { simulators } from './simulators';
export type { SeedResult, Simulator } from './simulators';
export { fullScale, lifeguardRuns, quickScale, runLifeguard } from './swim/lifeguard-paper';
export type { LifeguardOutcome, LifeguardRun, LifeguardScale } from './swim/lifeguard-paper';
export { lifeguardGoals, lifeguardReport } from './swim/lifeguard-report';
export type { LifeguardRow, Percentiles } from './swim/lifeguard-report';
export { SimulatedKernel } from './system/kernel';
export { changeByHand } from './system/manual-changes';
export { countTunnelWork, type TunnelWork, type Work } from './tunnel-work';
export { serveControllers } from './serve-controllers';
