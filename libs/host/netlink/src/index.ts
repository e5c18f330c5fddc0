// Reads and changes the Linux kernel's network state by netlink and libnftables, without other programs (ADR 7).

export { attribute, be32, nested, NLM_F, text, type Request } from './codec';
export { defaultRoutesOf } from './default-routes';
export { detoursOf, hostRoutes } from './host-routes';
export {
  acceptedConnections,
  changeLoopbackAddress,
  forwardChains,
  interfacesOf,
  tcpSocketIn,
  type SandboxInterface,
} from './inspect';
export {
  check,
  enableOption,
  inNamespace,
  loadLibc,
  openSocket,
  ownNamespace,
  type Libc,
} from './libc';
export { isNamespace, NamespaceFiles } from './namespace-files';
export { NetlinkKernel } from './netlink-kernel';
export { NETLINK, NetlinkSocket } from './netlink-socket';
export { NFNL_SUBSYS_NFTABLES, nftRequest } from './nftables-messages';
export { wireguardSupport } from './wireguard/support';
export { setGsoMaxBytes, underlayLinkOf, type UnderlayLink } from './underlay-link';
