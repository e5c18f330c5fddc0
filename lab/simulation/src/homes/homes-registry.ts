// The registry's own domain on a store that never fails, without the pushes of shares.

import type { Time } from '@skein/basics';
import { hostProtocolVersion, publishKeysContract, reportPathsContract } from '@skein/contracts';
import { Deadline, silentLogger as logger, type Messenger } from '@skein/messaging';
import { domainOf, FreshView, type DomainOptions } from '@skein/registry';
import { tunnelEndpoint } from '@skein/share';
import type { HomeHost } from './home-host';

export class HomesRegistry {
  readonly domain: ReturnType<typeof domainOf>;
  private readonly context = {
    requestId: 'homes',
    subject: 'homes',
    deadline: Deadline.after(Infinity, () => 0),
  };

  constructor(isManager: (host: string) => boolean, time: Time) {
    const txn = async ({ success = [] }: Parameters<DomainOptions['store']['txn']>[0]) => {
      const revision = view.revision + 1;
      const written = { createRevision: revision, modRevision: revision, version: 1 };
      const events = success.flatMap((operation) =>
        operation.type === 'put' ? { type: operation.type, kv: { ...operation, ...written } } : [],
      );
      view.advance([{ revision, at: 0, events }]);
      return { succeeded: true, revision };
    };
    const store = { txn, get: async () => undefined } as unknown as DomainOptions['store'];
    const view = new FreshView({ store, time, logger });
    view.reset(1, []);
    const managers = { isListed: isManager, has: async (host: string) => isManager(host) };
    const options = { config: { holdDownMs: 0 }, store, view, managers, time, logger };
    const fence = { key: 'fence', target: 'version', operator: '=', value: 0 } as const;
    this.domain = domainOf(options as unknown as DomainOptions, () => fence);
  }

  async register({ id, addresses, lan }: HomeHost): Promise<void> {
    const vtep = addresses[0]!;
    const place = { vtep, gossip: tunnelEndpoint(vtep, 7_946), publicAddress: lan.outside };
    const agent = { features: ['encryption'], protocolVersion: hostProtocolVersion };
    const host = { id, name: id, underlayMtu: 1_500, bootId: 'first', labels: {} };
    await this.domain.registry.register({ ...host, ...place, ...agent }, this.context);
  }

  /** Takes the requests that the tunnel of an agent sends. */
  readonly request = (async (contract: unknown, body: unknown) => {
    const { hostKeys, sites } = this.domain;
    if (contract === publishKeysContract)
      return hostKeys.publish(publishKeysContract.request.parse(body), this.context);
    return sites.report(reportPathsContract.request.parse(body), this.context);
  }) as Messenger['request'];
}
