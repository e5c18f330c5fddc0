// Reports a use to managers before release 0.4.0, as during an upgrade. They store no stamps, and
// have one request for each kind of change.

import type { Waiters } from '@skein/basics';
import {
  attachOwnContract,
  describeOwnContract,
  detachOwnContract,
  SkeinError,
  type EndpointDescription,
} from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { isRunning } from '@skein/uses';
import { mayPass, type TakenName } from '../managers/describe-endpoint';
import type { OwnAddress, OwnUses } from '../share/own-uses';

export interface OlderRegistryOptions {
  readonly hostId: string;
  readonly own: OwnUses;
  readonly messenger: Pick<Messenger, 'request'>;
  readonly committed: { readonly revision: number };
  readonly waiters: Waiters;
}

/** Bounds the waits for a push, and for released addresses to become free. */
const waitMs = 3_000;
/** The managers are older still, the share is outdated, or another host has just taken the name. */
const passingRefusals = [
  'version_unsupported',
  'invalid_request',
  'precondition_failed',
  'endpoint_name_taken',
];

export class OlderRegistry {
  constructor(private readonly options: OlderRegistryOptions) {}

  async report(sent: OwnAddress, description: EndpointDescription): Promise<TakenName[]> {
    const { hostId: host, own, messenger, committed, waiters } = this.options;
    const { use, grant, claim } = sent;
    if (grant === undefined || claim === 'due')
      throw new SkeinError('version_unsupported', 'The managers are too old to take a claim');
    const stored = { host, network: use.networkId, endpointId: grant.id };
    if (isRunning(use) && use.id === grant.id) {
      const reply = await messenger.request(describeOwnContract, { ...stored, ...description });
      if (await waiters.until(() => committed.revision >= reply.revision, waitMs))
        own.apply(use, { kind: 'takenWithoutStamp', sent });
      return reply.taken;
    }
    if (isRunning(use)) {
      const { id: endpointId, engine, mac, state } = use;
      const resumes = {
        endpointId: grant.id,
        description,
        isRunning: state === 'running' || undefined,
      };
      const request = { ...stored, endpointId, engine, mac, resumes, waitMs: 0 };
      await messenger.request(attachOwnContract, request).catch((thrown: unknown) => {
        const { code, message } = SkeinError.from(thrown);
        throw passingRefusals.includes(code) ? new SkeinError('unavailable', message) : thrown;
      });
    } else if (use.state === 'stopped') {
      try {
        await messenger.request(detachOwnContract, { ...stored, keeps: true, waitMs: 0 });
        if (grant.isKept) own.apply(use, { kind: 'takenWithoutStamp', sent });
      } catch (thrown) {
        if (mayPass(SkeinError.from(thrown))) throw thrown;
        // Managers before release 0.3.0 keep no addresses.
        own.apply(use, { kind: 'release' });
      }
    } else await messenger.request(detachOwnContract, { ...stored, waitMs });
    return [];
  }
}
