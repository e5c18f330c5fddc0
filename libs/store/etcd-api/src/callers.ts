// Who may call what: a client authenticates with an API token of the cluster, and its role decides. Skein's own keys are read-only for
// all of them, as their content must fit together.

import type { Metadata } from '@grpc/grpc-js';
import { hiddenPrefixes, roles, stateRoot, type Operation, type Role } from '@skein/contracts';
import { prefixEnd } from '@skein/store';
import { etcdErrors } from './errors';
import type { EtcdApiPorts } from './ports';

export class Callers {
  constructor(private readonly roleOf: EtcdApiPorts['roleOf']) {}

  get areKnown(): boolean {
    return this.roleOf !== null;
  }

  /** Throws unless the client's token has at least this role. */
  async demand(required: Role, metadata: Metadata): Promise<void> {
    if (this.roleOf === null) return;
    const token = tokenIn(metadata);
    if (token === undefined) throw etcdErrors.userEmpty();
    const role = await this.roleOf(token);
    if (role === undefined) throw etcdErrors.invalidToken();
    if (roles.indexOf(role) < roles.indexOf(required)) throw etcdErrors.permissionDenied();
  }

  /** The password is an API token, which also serves as etcd's token. It is valid on every member. The user's name is not checked. */
  async authenticate(password: string): Promise<string> {
    if (this.roleOf === null) throw etcdErrors.authenticationOff();
    if ((await this.roleOf(password)) === undefined) throw etcdErrors.wrongPassword();
    return password;
  }
}

function tokenIn(metadata: Metadata): string | undefined {
  const [token] = [...metadata.get('token'), ...metadata.get('authorization')];
  return token?.toString().replace(/^Bearer +/i, '');
}

function touches(prefix: string, key: string, end: string | undefined): boolean {
  return end === undefined
    ? key.startsWith(prefix)
    : key < (prefixEnd(prefix) ?? '') && end > prefix;
}

/** Throws if an operation could write one of Skein's own keys, or find out a hidden value by comparing it. */
export function demandUsersKeys(operations: readonly Operation[]): void {
  for (const operation of operations) {
    if (operation.type === 'txn') {
      for (const { target, key, rangeEnd } of operation.compare) {
        if (target === 'value' && hiddenPrefixes.some((prefix) => touches(prefix, key, rangeEnd)))
          throw etcdErrors.permissionDenied();
      }
      demandUsersKeys([...operation.success, ...operation.failure]);
    } else if (operation.type !== 'range') {
      const end = operation.type === 'delete' ? operation.rangeEnd : undefined;
      if (touches(stateRoot, operation.key, end)) throw etcdErrors.permissionDenied();
    }
  }
}
