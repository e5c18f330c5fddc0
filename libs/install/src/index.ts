// How Skein is installed on a machine: the description of a host, the keys of a cluster, the files of /etc/skein, and systemd's units.

export * from './agent-files';
export * from './authority-files';
export * from './backup-folder';
export * from './by-hand';
export * from './cluster-keys';
export * from './ensure-host';
export * from './host-description';
export * from './host-files';
export * from './life-cycle';
export * from './machine';
export * from './manager-certificate';
export * from './manager-store';
export * from './match-role';
export * from './move-host';
export * from './put-file';
export * from './backup-copy';
export * from './recovery-key';
export * from './renewal';
export * from './restored-host';
export * from './role-change';
export * from './rollout';
export * from './rotation';
export * from './settings';
export * from './units';
export * from './upkeep';
export { consensusFolder } from './wipe';
export { ignoredSettings } from './ignored-settings';
