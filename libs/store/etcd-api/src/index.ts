// Lets clients of etcd use Skein's store.

export { etcdErrors, EtcdError } from './errors';
export { EtcdApi } from './etcd-api';
export type { ListenOptions } from './listener';
export type { EtcdApiPorts, MemberAddress, MemberState } from './ports';
export { checkPut, checkRange, checkTransaction, demandKey } from './request-check';
