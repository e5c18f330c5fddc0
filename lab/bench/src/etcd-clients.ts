// The clients of etcd, and of the etcd API of Skein's managers. Loads come from etcd's own client in
// Go, since one in Node would be the bottleneck. Single requests come from this process.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { KVService, MaintenanceService, PutRequest, RangeRequest } from '@skein/etcd-protocol';
import type { StatusResponse } from '@skein/etcd-protocol';
import { EtcdConnection } from '@skein/store-etcd';
import type { Sample } from './figure';
import type { Load } from './peer';

/** The paths of etcd, and of the program that is built from etcd-load.go. */
export interface EtcdPrograms {
  readonly server: string;
  readonly load: string;
}

const statusTimeoutMs = 1_000;
const key = Buffer.from('bench/attempt');

export async function runEtcdLoad(program: string, member: string, load: Load): Promise<Sample> {
  const { stdout } = await promisify(execFile)(program, [member, JSON.stringify(load)]);
  return JSON.parse(stdout) as Sample;
}

export class EtcdClient {
  private readonly connection: EtcdConnection;
  private attempts = 0;

  /** `members`: `host:port` of each. */
  constructor(private readonly members: readonly string[]) {
    this.connection = new EtcdConnection({ members });
  }

  close(): void {
    this.connection.close();
  }

  /** Tries once to write or read, through the members in turn. */
  async attempt(timeoutMs: number, read = false): Promise<void> {
    this.attempts += 1;
    const member = this.members[this.attempts % this.members.length];
    if (read) {
      const request = RangeRequest.fromPartial({ key });
      await this.connection.call(KVService.range, request, timeoutMs, member);
    } else {
      const request = PutRequest.fromPartial({ key, value: Buffer.from('x') });
      await this.connection.call(KVService.put, request, timeoutMs, member);
    }
  }

  status(member: string): Promise<StatusResponse> {
    return this.connection.call(MaintenanceService.status, {}, statusTimeoutMs, member);
  }
}
