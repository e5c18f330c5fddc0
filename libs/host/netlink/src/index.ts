// Reads and changes the Linux kernel's network state by netlink and libnftables, without other programs (ADR 7).

export { ChangeSocket } from './change-socket';
export { AF, be32, type Request } from './codec';
export { defaultRoutesOf } from './default-routes';
export { cardRefusal, type CardSetting } from './fast-path/card';
export type { FastPathSettings } from './fast-path/fast-path';
export { detoursOf, hostRoutes } from './host-routes';
export * from './inspect';
export {
  check,
  enableOption,
  inNamespace,
  loadLibc,
  openSocket,
  ownNamespace,
  setReceiveBytes,
  type Libc,
} from './libc';
export { isNamespace, NamespaceFiles } from './namespace-files';
export { NetlinkKernel, workerUrl } from './netlink-kernel';
export { NETLINK, NetlinkSocket } from './netlink-socket';
export * as nft from './nft-rules';
export { nftCommit, tablesOf } from './nftables-messages';
export { LearnedMaps, pairKey, type LearnedChange } from './learned-maps';
export { PacketTrace, removeTraceTables, type Drop, type SeenRequest } from './packet-trace';
export { tcpStateOf, type TcpState } from './tcp-state';
export type { TraceTarget } from './trace-rules';
export { listenersOf, tracedSocket, type TracedSocket } from './traced-socket';
export { OpenNamespace } from './open-namespace';
export * from './sandbox-links';
export { BridgedSandbox, forgetNeighbors, hostAddresses, type Exit } from './bridged-sandbox';
export { UserSandboxes } from './user-sandboxes';
export { wireguardSupport } from './wireguard/support';
export { setGsoMaxBytes, underlayLinkOf, type UnderlayLink } from './underlay-link';
export { HostMounts } from './host-mounts';
