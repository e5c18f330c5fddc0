// Whether this machine can run WireGuard, and how. It starts no program and creates no device.

import { accessSync, closeSync, constants, openSync } from 'node:fs';
import { succeeds } from '@skein/basics';
import { familyNamed } from '../generic-messages';
import { loadLibc } from '../libc';
import { NETLINK, NetlinkSocket } from '../netlink-socket';

export type WireguardSupport =
  | { readonly kind: 'module' | 'program' }
  /** `lack`: why the program can't run. */
  | { readonly kind: 'none'; readonly lack: string };

/** Asked once, since a kernel without the module runs modprobe each time. */
let hasModule: Promise<boolean> | undefined;

export async function wireguardSupport(): Promise<WireguardSupport> {
  if (await (hasModule ??= askForModule().catch(() => false))) return { kind: 'module' };
  const lack = lackOfProgram();
  return lack === null ? { kind: 'program' } : { kind: 'none', lack };
}

async function askForModule(): Promise<boolean> {
  using socket = new NetlinkSocket(await loadLibc(), NETLINK.GENERIC);
  return familyNamed(socket, 'wireguard') !== undefined;
}

export function programPath(): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(':').filter((each) => each.startsWith('/'));
  return folders
    .map((folder) => `${folder}/wireguard-go`)
    .find((path) => succeeds(() => accessSync(path, constants.X_OK)));
}

/** Null if the program can run. */
export function lackOfProgram(): string | null {
  if (programPath() === undefined) return 'wireguard-go is not installed';
  // A container may have the file without the right to open it.
  // eslint-disable-next-line skein/one-file-writer -- a device
  const hasTun = succeeds(() => closeSync(openSync('/dev/net/tun', 'r+')));
  return hasTun ? null : "wireguard-go can't open /dev/net/tun";
}
