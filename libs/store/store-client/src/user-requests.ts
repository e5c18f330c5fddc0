// Sends the requests of users. Those that write keys or leases are repeated until they are answered, and executed once.

import {
  grantLeaseContract,
  revokeLeaseContract,
  transactionContract,
  type Contract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import type { Messenger, RequestOptions } from '@skein/messaging';
import type { NumberedContract, StoreClient } from './store-client';

type Requests = Pick<Messenger, 'request' | 'connected'>;

const numbered: readonly Contract[] = [
  transactionContract,
  grantLeaseContract,
  revokeLeaseContract,
];

export class UserRequests implements Requests {
  constructor(
    private readonly store: Pick<StoreClient, 'writeForUser'>,
    private readonly others: Requests,
  ) {}

  get connected(): boolean {
    return this.others.connected;
  }

  request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions = {},
  ): Promise<ReplyOf<C>> {
    if (!numbered.includes(contract)) return this.others.request(contract, body, options);
    const write = contract as unknown as NumberedContract;
    return this.store.writeForUser(write, body as never, options) as Promise<ReplyOf<C>>;
  }
}
