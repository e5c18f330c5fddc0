// Decides what the removal of a person ends, and what is left to the operator. Pure.

import { listed, shellCommand } from '@skein/basics';
import {
  SkeinError,
  type AccessEntry,
  type AccessRemoval,
  type Author,
  type HostIdentityRecord,
} from '@skein/contracts';

type Remaining = AccessRemoval['remaining'];

const maxNamed = 20;
const fold = (name = ''): string => name.trim().toLowerCase();

/** Whether the person's token has done it, or one that descends from it. */
function isBy(person: string, author: Author | undefined): boolean {
  if (author?.kind !== 'token') return false;
  return [author.name, ...(author.creators ?? [])].some((name) => fold(name) === fold(person));
}

function holds(person: string, { kind, name, owner }: AccessEntry): boolean {
  return kind !== 'join-token' && [name, owner].some((own) => fold(own) === fold(person));
}

/** Returns what the person holds or has created. */
export function entriesOf(person: string, all: readonly AccessEntry[]): AccessEntry[] {
  return all.filter((entry) => holds(person, entry) || isBy(person, entry.author));
}

export function canEnd({ kind }: AccessEntry): boolean {
  return kind === 'token' || kind === 'join-token' || kind === 'device';
}

export function labelOf({ kind, id, name, network }: AccessEntry): string {
  if (kind === 'device') return `device ${network}/${name}`;
  return `${kind.replace('-', ' ')} ${name === undefined ? id : `${name} (${id})`}`;
}

/** A name must be unique among all entries: the person may have copied a colleague's. */
export function findKept(
  reference: string,
  person: string,
  all: readonly AccessEntry[],
): AccessEntry {
  const byId = all.filter(({ id }) => id === reference);
  const isNamed = ({ name, network }: AccessEntry): boolean =>
    [name, network && `${network}/${name}`].some((own) => fold(own) === fold(reference));
  const found = byId.length > 0 ? byId : all.filter(isNamed);
  const [own] = entriesOf(person, found);
  if (own !== undefined && found.length === 1) return own;
  const message =
    own === undefined
      ? `Cannot keep '${reference}': ${person} neither holds it nor has created it`
      : `Cannot keep '${reference}', which names ${listed(found.map(labelOf), maxNamed)}: give an id, or NETWORK/DEVICE`;
  throw new SkeinError('invalid_request', message, { field: 'keep' });
}

interface Findings {
  readonly all: readonly AccessEntry[];
  readonly kept: readonly AccessEntry[];
  readonly identities: readonly HostIdentityRecord[];
}

export function remainingOf(person: string, { all, kept, identities }: Findings): Remaining {
  const own = entriesOf(person, all);
  const others = all.filter((entry) => !own.includes(entry));
  const ofKind = (kind: AccessEntry['kind']): string[] =>
    own.filter((entry) => entry.kind === kind).map(labelOf);
  const rotate = 'skein cluster rotate-secrets --all';
  const listEvents = shellCommand`skein events --by ${person}`;
  const hosts = identities.filter(({ joined }) => isBy(person, joined.author));
  const isSimilar = ({ name }: AccessEntry): boolean =>
    fold(name)
      .split(/[^\p{L}\d]+/u)
      .includes(fold(person));
  const isUnowned = ({ kind, author }: AccessEntry): boolean =>
    kind !== 'configured-token' && author === undefined;
  const ifAny = (names: readonly string[], what: string, step: string): Remaining =>
    names.length === 0 ? [] : [{ what: `${what}: ${listed(names, maxNamed)}`, step }];
  return [
    ...ifAny(
      kept.map(labelOf),
      `${person} may know the secrets of what is kept`,
      'Replace each with one that root on a manager creates.',
    ),
    ...ifAny(
      ofKind('nats-credentials'),
      'Credentials for NATS can read the cluster until they expire',
      `To end them now, run \`${rotate}\`.`,
    ),
    ...ifAny(
      ofKind('configured-token'),
      "Tokens in the gateways' settings stay valid",
      'Delete them from SKEIN_TOKENS, and restart the gateways.',
    ),
    ...ifAny(
      [...new Set(own.flatMap(({ host }) => host ?? []))],
      `${person} may run rootless containers on these hosts`,
      `Run \`${shellCommand`skein rootless remove ${person}`}\` as root on each.`,
    ),
    ...ifAny(
      hosts.map(({ host }) => host),
      `Hosts have joined with a token of ${person}`,
      'Shut down those that are not yours, and run `skein host remove HOST` for each.',
    ),
    ...ifAny(
      others.filter(isSimilar).map(labelOf),
      'These have a similar name, and stay',
      `Remove those that are ${person}'s.`,
    ),
    ...ifAny(
      others.filter(isUnowned).map(labelOf),
      'An earlier release has created these, and has noted no author',
      `Remove those that are ${person}'s.`,
    ),
    ...ifAny(
      own.filter((entry) => entry.kind === 'device' && !kept.includes(entry)).map(labelOf),
      'A configuration file may add these again',
      'Delete them from skein.yaml, with the rules that name them.',
    ),
    {
      what: `${person} may have an account on a host. Root on a manager has all secrets, and leaves no name on the tokens that it creates`,
      step: `Close the accounts and SSH keys. If one was on a manager, run \`${rotate}\`, and check what root has created.`,
    },
    {
      what: `${person} may have downloaded a backup, or read the labels and variables of containers`,
      step: `Change the passwords in them. If ${person} knows the recovery key, replace it, and run \`${rotate}\`.`,
    },
    {
      what: `What ${person} has changed stays, such as rules, ports, records and the labels of devices`,
      step: `Look through \`${listEvents}\`.`,
    },
  ];
}
