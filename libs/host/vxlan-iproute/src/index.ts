// Executes the plans of libs/host/vxlan and reads the kernel's state, using iproute2 and nftables.

export { linkMtuOf } from './host-addresses';
export { IprouteKernel, type ApplyOptions, type KernelSettings } from './kernel';
export { readSandbox } from './kernel-reader';
export { hostRoutes, maxHostRoutes, routesOf } from './routes';
export { isNamespace } from './namespaces';
