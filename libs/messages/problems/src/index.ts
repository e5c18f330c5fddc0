// The problems that Skein can tell of (P15): their table, which of them follow from which, and
// those that a host and the registry both derive from a host's reports.

export * from './causes';
export * from './host-reports';
export * from './mutes';
export * from './paths';
export * from './raise';
export type { ProblemKind } from './table/kind';
export * from './table/table';
export * from './texts';
export { adviceOf, textOf, type ReportId, type ValuesOf } from './wording';
