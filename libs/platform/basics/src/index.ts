// Small pure helpers that every layer needs: text as users write it, checksums, searching, the clock as a port, and tasks that take turns.

export * from './compares';
export * from './crc32';
export * from './groups';
export * from './listed';
export * from './mutex';
export * from './rounds';
export * from './search';
export * from './send-window';
export * from './shell-command';
export * from './store-address';
export * from './text';
export * from './time';
export * from './try-or';
export { cniConfigurationOf } from './cni-configuration';
export * from './versions';
export * from './waiters';
