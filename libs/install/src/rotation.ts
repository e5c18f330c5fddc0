// Replaces the secrets of a cluster. All of them are replaced in three stages: hosts first accept the new ones beside the old, then use
// them, and at last refuse the old ones. Hosts of two stages that follow each other work together, so a stage may begin as soon as all
// hosts have loaded the one before.

import { X509Certificate } from 'node:crypto';
import { accountIdOf, alertKeyOf, createIssuer, replacedConfiguration } from '@skein/authority';
import type { AccessReply, ManagerEntry, ManagerList } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  makeKeys,
  secret,
  signedCredentials,
  type ClusterAccess,
  type ManagerSecrets,
} from './cluster-keys';
import type { HostSetup } from './host-files';

export interface RotationNeeds {
  /** The newest that another manager has. */
  fetchSecrets(setup: HostSetup, list: readonly ManagerEntry[]): Promise<ManagerSecrets>;
  /** The newest that a manager has. */
  fetchAccess(setup: HostSetup, list: readonly ManagerEntry[]): Promise<AccessReply>;
}

type Saved = Omit<ManagerList, 'revision'>;

const configurationName = 'nats-authority.conf';

export const generationOf = ({ host, manager }: HostSetup): number =>
  (manager?.secrets ?? host).generation ?? 0;

/** The time keeps rotations on different managers in order. */
const nextGeneration = ({ generation = 0 }: ManagerSecrets, nowMs: number): number =>
  Math.max(nowMs, generation + 1);

export function withNewAdminToken(secrets: ManagerSecrets, nowMs: number): ManagerSecrets {
  const keys = { ...secrets.keys, adminToken: secret() };
  return { ...secrets, keys, generation: nextGeneration(secrets, nowMs) };
}

/** The same secrets, with the three stages as `upcoming`. The new root keys sign all that the stages need, and are thrown away. */
export async function withStages(
  old: ManagerSecrets,
  before: ClusterAccess,
  nowMs: number,
): Promise<ManagerSecrets> {
  const { operator: _, certificates, ...made } = await makeKeys({}, [], nowMs);
  const keys = { ...made, accountId: accountIdOf(old.keys), alertKey: alertKeyOf(old.keys) };
  const issuer = await createIssuer(certificates, nowMs);
  const credentials = await signedCredentials(keys);
  const configuration = old.signed[configurationName] ?? '';
  const accepting = async (...accepted: ManagerSecrets['keys'][]) => ({
    [configurationName]: await replacedConfiguration(configuration, keys.accountId, accepted),
  });
  const both = await accepting(old.keys, keys);
  const after: ClusterAccess = {
    ca: certificates.certificate,
    joinCredentials: credentials['join.creds'] ?? '',
    gossipKeys: [keys.gossipKey],
  };
  const stages: ManagerSecrets[] = [
    {
      // A gateway has only one admin token, and nothing but the command line of its own manager needs it.
      keys: { ...old.keys, adminToken: keys.adminToken },
      issuer: old.issuer,
      signed: { ...old.signed, ...both },
      access: joined(before, after),
    },
    { keys, issuer, signed: { ...credentials, ...both }, access: joined(after, before) },
    { keys, issuer, signed: { ...credentials, ...(await accepting(keys)) }, access: after },
  ];
  const generation = nextGeneration(old, nowMs);
  const upcoming = stages.map((stage, at) => ({ ...stage, generation: generation + at + 1 }));
  return { ...old, generation, upcoming };
}

function joined(used: ClusterAccess, accepted: ClusterAccess): ClusterAccess {
  return {
    ca: [used, accepted].map(({ ca }) => new X509Certificate(ca).toString()).join(''),
    joinCredentials: used.joinCredentials,
    gossipKeys: [...used.gossipKeys, ...accepted.gossipKeys],
  };
}

/** What a manager must have now. It goes on with its own secrets if no other manager answers. */
export async function secretsDue(
  setup: HostSetup,
  own: ManagerSecrets,
  { managers, rollout }: Saved,
  needs: RotationNeeds,
): Promise<ManagerSecrets> {
  const { hostId } = setup.host;
  if (rollout?.waiting.slice(1).includes(hostId) === true) return own;
  const mayFetch = managers.some(({ id, publicKey }) => id === hostId && publicKey !== undefined);
  const found = mayFetch ? await needs.fetchSecrets(setup, managers).catch(() => own) : own;
  const newest = (found.generation ?? 0) > (own.generation ?? 0) ? found : own;
  const [next, ...upcoming] = newest.upcoming ?? [];
  return next !== undefined && next.generation === rollout?.generation
    ? { ...next, upcoming }
    : newest;
}

/** The set-up of a worker with the access that it must have now. Undefined if it has it. */
export async function withAccessDue(
  setup: HostSetup,
  { managers, rollout }: Saved,
  needs: RotationNeeds,
): Promise<HostSetup | undefined> {
  const own = generationOf(setup);
  if (rollout === undefined || rollout.waiting.length > 0 || own >= rollout.generation)
    return undefined;
  const { access, generation } = await needs.fetchAccess(setup, managers);
  if (generation < rollout.generation)
    throw new SkeinError('unavailable', 'No manager that answers has the new secrets');
  return { host: { ...setup.host, generation }, access };
}
