// The store on an external etcd, with the same interface as the one on Skein's managers.

export { etcdAccess, type EtcdAccess } from './access';
export * from './channel';
export { EtcdConnection, type MemberStream } from './connection';
export { EtcdRequests } from './etcd-requests';
export { EtcdStore, type EtcdStoreOptions } from './etcd-store';
export { contentOf, differences, storeWith, type StoreContent } from './copy/content';
export { EtcdCopy } from './copy/etcd-copy';
