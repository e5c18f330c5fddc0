// Small pure helpers that every layer needs: text as users write it, checksums, searching, and the clock as a port.

export * from './crc32';
export * from './search';
export * from './store-address';
export * from './text';
export * from './time';
export { cniConfigurationOf } from './cni-configuration';
