// Authentication and authorization on NATS: keys, permissions, signed credentials and TLS certificates.

export { hostInboxPrefix, inboxPrefixOf } from '@skein/contracts';
export { alertKeyOf } from './alert-key';
export * from './certificates';
export { nativeKeyPair } from './key-pair';
export {
  createAuthorityKeys,
  createHostKey,
  isSeed,
  isSignedBy,
  publicKeyOf,
  signText,
  type AuthorityKeys,
} from './keys';
export {
  hostPermissions,
  limitedViewerPermissions,
  userNames,
  userPermissions,
  viewerPermissions,
  type Permissions,
  type UserName,
} from './permissions';
export * from './sign';
