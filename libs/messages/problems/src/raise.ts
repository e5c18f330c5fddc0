// Makes a problem from its entry in the table, its subject and its values.

import type { Problem } from '@skein/contracts';
import { filled, stepsOf, wordingOf } from './wording';
import type { ReportId, Values, ValuesOf, Wording } from './wording';

export interface Subject extends Pick<Problem, 'subjectKind' | 'subject' | 'network' | 'hosts'> {
  readonly values: Values;
}

export const ofCluster: Subject = { subjectKind: 'cluster', subject: 'cluster', values: {} };

export function ofHost({ id, name = id }: { id: string; name?: string }): Subject {
  return { subjectKind: 'host', subject: name, hosts: [id], values: { HOST: id } };
}

export function ofNetwork(network: string): Subject {
  return { subjectKind: 'network', subject: network, network, values: { NETWORK: network } };
}

export function inNetwork(
  network: string,
  subjectKind: 'service' | 'container' | 'device',
  name: string,
): Subject {
  const values = { NETWORK: network, NAME: name };
  return { subjectKind, subject: `${network}/${name}`, network, values };
}

export interface RaisedProblem extends Problem {
  /** In place of the table's `patienceMs`. */
  readonly patienceMs?: number | undefined;
}

export interface Circumstances extends Partial<
  Pick<RaisedProblem, 'severity' | 'title' | 'network' | 'hosts' | 'patienceMs'>
> {
  /** The steps are repeated for each of these hosts. Default: once, for the subject. */
  readonly stepsOn?: readonly string[];
}

export function raise<Id extends ReportId>(
  id: Id,
  subject: Subject,
  values: ValuesOf<Id>,
  circumstances?: Circumstances,
): RaisedProblem {
  const wording = wordingOf(id);
  const all = { ...values, ...subject.values };
  return problemOf(wording, { ...subject, values: all }, filled(wording.says, all), circumstances);
}

/** `text` is worded already. */
export function problemOf(
  kind: Omit<Wording, 'says'>,
  { values, ...subject }: Subject,
  text: string,
  { stepsOn, ...differences }: Circumstances = {},
): RaisedProblem {
  const { code, severity = 'warning', facts, remedy, steps, title, isNote } = kind;
  const rounds = stepsOn?.map((host) => ({ ...values, HOST: host })) ?? [values];
  return {
    code,
    severity,
    ...subject,
    title: title === undefined ? titleOf(subject) : filled(title, values),
    detail: facts === undefined ? text : `${text}. ${filled(remedy, values).replace(/\.$/, '')}`,
    ...(steps && { remedy: rounds.flatMap((round) => stepsOf(kind, round)) }),
    ...(isNote && { isNote, patienceMs: Infinity }),
    ...differences,
  };
}

function titleOf({ subjectKind, subject, network }: Omit<Subject, 'values'>): string {
  if (subjectKind === 'cluster') return subject;
  return subjectKind === 'host' ? `host ${subject}` : `network ${network}`;
}

/** A problem is the same one for as long as its code and its subject are. */
export function keyOf({ code, subject }: Pick<Problem, 'code' | 'subject'>): string {
  return `${code}/${subject}`;
}
