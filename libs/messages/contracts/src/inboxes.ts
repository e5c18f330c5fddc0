// The subjects that replies may go to. NATS checks no permission for the reply subject of a request, so without this rule a sender
// could make a service publish wherever the service may.

import type { Contract } from './contract';

/** Subject prefix for replies to this user. Only this user may subscribe to it. */
export const inboxPrefixOf = (user: string): string => `_INBOX.${user}`;
export const hostInboxPrefix = (hostId: string): string => inboxPrefixOf(`host.${hostId}`);

const ownedInbox = /^_INBOX\.(consensus|ipam|registry|gateway|viewer|join|host)\./;

/** A client may choose its own inbox prefix, but none of Skein's subjects or those of NATS. */
export const isInbox = (subject: string): boolean => !/^(skein\.|\$)/.test(subject);

/**
 * Whether only services and administrators can read an answer in this inbox. A viewer can have its
 * answer sent to any inbox, such as that of a host, or of `join`, whose credential is public.
 */
export const isTrustedInbox = (reply: string | undefined): boolean =>
  reply !== undefined && !/^_INBOX\.(viewer|join|host)\./.test(reply);

/**
 * NATS does not tell who has sent a request. But a host's subject names the host, and a public request comes from the user `join`.
 * These get no reply in the inbox of a service or of another host. An inbox without an owner is the random one of a client that
 * has no prefix, such as the NATS CLI or an agent without an identity.
 */
export function isSendersInbox(contract: Contract, subject: string, reply: string): boolean {
  if (contract.isPublic !== true && contract.speaker === undefined) return isInbox(reply);
  if (!ownedInbox.test(reply)) return reply.startsWith('_INBOX.');
  if (contract.isPublic === true) return reply.startsWith(`${inboxPrefixOf('join')}.`);
  return reply.startsWith(`${hostInboxPrefix(subject.split('.').at(-2) ?? '')}.`);
}
