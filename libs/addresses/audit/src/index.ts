// Audits: comparisons of the store, actors, registry and kernels, their findings and repairs.

export { auditStateOf, type AuditedNetwork, type AuditState } from './audit-state';
export type { AuditLimits } from './addresses';
export { auditFindings } from './find';
export {
  confirmed,
  findingKinds,
  findingId,
  type Finding,
  type FindingKind,
  type Repair,
} from './finding';
export { actorFindings, beliefsOf, kernelFindings, type KernelBelief } from './beliefs';
export {
  Auditor,
  betweenLooksMs,
  type ActorBelief,
  type AuditorOptions,
  type AuditReport,
  type AuditWish,
} from './auditor';
