// The machine that a program runs on: its files, terminal and clock, Unix sockets, SQLite, and the installed copy of Skein.

export * from './built-file';
export * from './bulk-data';
export * from './connection-limit';
export * from './files';
export * from './generated/setting-names';
export * from './http-request';
export * from './installation';
export * from './local-socket';
export * from './port-holders';
export * from './sqlite';
export * from './system-time';
export * from './terminal';
export * from './tcp-ends';
export {
  EngineNotRunning,
  isActivationSocket,
  refuseActivation,
  stoppingEngine,
} from './docker-activation';
export * from './unit-state';
export * from './wireguard-key';
