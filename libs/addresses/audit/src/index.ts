// Audits: comparisons of the store, actors, registry and kernels, their findings and repairs.

export { auditStateOf } from './audit-state';
export { auditFindings } from './find';
export { confirmed, findingKinds, type Finding } from './finding';
export { type KernelBelief } from './beliefs';
export { Auditor } from './auditor';
