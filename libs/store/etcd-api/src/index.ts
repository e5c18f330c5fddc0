// Lets clients of etcd use Skein's store.

export { etcdErrors } from './errors';
export { EtcdApi } from './etcd-api';
export type { MemberAddress, MemberState } from './ports';
export { checkPut, checkRange, checkTransaction, demandKey } from './request-check';
