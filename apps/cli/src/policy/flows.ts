// skein flows and skein policy suggest: who has talked to whom, and the rules that would allow it.

import { listed } from '@skein/basics';
import type { FlowCoverage, FlowList, LeftOutFlow } from '@skein/contracts';
import { colors, counted, formatBytes, time, type Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import {
  coverageWarnings,
  serviceRates,
  verdictText,
  type ServiceRate,
} from '@skein/gateway-client';
import { printableLine, stderr } from '@skein/machine';
import { flowKey, flowPortText, peerText, policyFileText, type Flow } from '@skein/share';
import { pause, untilInterrupt } from '../framework/interrupt';
import type { Session } from '../framework/session';

interface FlowsOptions {
  readonly follow?: boolean;
  readonly denied?: boolean;
  readonly endpoints?: boolean;
}

const followEveryMs = 1_000;

export async function flows({ api, out }: Session, network: string, options: FlowsOptions) {
  const { follow: isFollowing, ...query } = options;
  const look = (): Promise<FlowList> =>
    api.get('/v1/networks/{network}/flows', { network, ...query });
  if (isFollowing === true)
    return follow(out, await look(), look, (each) => coverageNotes(each, network));
  const [list, traffic] = await Promise.all([
    look(),
    // The flows are worth showing without the bytes, as while a manager is still to be upgraded.
    options.denied
      ? undefined
      : api.ask('/v1/traffic/services', { network }).catch(() => undefined),
  ]);
  const services = traffic?.services ?? [];
  const none = options.denied === true ? 'no refused flows' : 'no flows';
  out.show({ ...list, services }, () => [
    flowTable(out, list.flows, none),
    ...bytesTable(out, serviceRates(services)),
  ]);
  for (const note of [...sinceNote(list), ...coverageNotes(list, network)]) out.note(note);
}

export function flowTable(out: Output, all: readonly Flow[], none: string): string {
  const rows = all.map((flow) => [
    peerText(flow.from),
    peerText(flow.to),
    flowPortText(flow),
    flow.count,
    time(flow.lastAt),
    coloredVerdict(flow),
  ]);
  return out.table(['from', 'to', 'port', 'count', 'last seen', 'verdict'], rows, none);
}

function bytesTable(out: Output, services: readonly ServiceRate[]): string[] {
  const rows = services.map(({ service, project, sentBytes, receivedBytes }) => [
    service,
    project,
    formatBytes(sentBytes),
    formatBytes(receivedBytes),
  ]);
  return rows.length === 0
    ? []
    : ['', out.table(['service', 'project', 'sent', 'received'], rows, '')];
}

function coloredVerdict(flow: Flow): string {
  const text = verdictText(flow);
  if (flow.verdict === 'allowed' || flow.rule !== undefined) return text;
  return flow.verdict === 'denied' ? colors.red(text) : colors.yellow(text);
}

function sinceNote({ since }: FlowCoverage): string[] {
  return since === undefined ? [] : [`collected since ${time(since)}`];
}

export function coverageNotes(coverage: FlowCoverage, network: string): string[] {
  const command = `skein network update ${network} --flows`;
  const notes = {
    all: [],
    denied: [`only denied and open connections are collected; for all, run: ${command}`],
    none: [`${network} collects no flows; to start, run: ${command}`],
  };
  return [...notes[coverage.collected], ...coverageWarnings(coverage)];
}

/** Prints a line for each flow, and again when it has new connections. Only a refusal of the gateway ends it. */
async function follow(
  out: Output,
  first: FlowList,
  look: () => Promise<FlowList>,
  notesIn: (list: FlowList) => string[],
): Promise<void> {
  const signal = untilInterrupt();
  let counts = new Map<string, number>();
  let told: string[] = [];
  const tell = (notes: string[]): void => {
    for (const note of notes) if (!told.includes(note)) stderr.line(note);
    told = notes;
  };
  const print = (list: FlowList): void => {
    for (const flow of list.flows.toSorted((a, b) => a.lastAt - b.lastAt)) {
      if (flow.count === counts.get(flowKey(flow))) continue;
      const seenAt = colors.dim(time(flow.lastAt) ?? '');
      const line = `${seenAt}  ${flowText(flow)}  ${coloredVerdict(flow)}  ${flow.count} in all`;
      out.line(out.json ? JSON.stringify(flow) : line);
    }
    // The flows of a host that did not answer are not new when it answers again.
    const kept = list.silent.length > 0 ? counts : [];
    counts = new Map([...kept, ...list.flows.map((flow) => [flowKey(flow), flow.count] as const)]);
    tell(notesIn(list));
  };
  print(first);
  for (await pause(followEveryMs, signal); !signal.aborted; await pause(followEveryMs, signal)) {
    await look().then(print, (thrown: unknown) => {
      const { retryable, message } = SkeinError.from(thrown);
      if (!retryable) throw thrown;
      tell([`${message}; trying again`]);
    });
  }
}

function flowText(flow: Flow): string {
  return printableLine(`${peerText(flow.from)} → ${peerText(flow.to)} ${flowPortText(flow)}`);
}

export async function suggest({ api, out }: Session, network: string, query: { denied?: boolean }) {
  const path = '/v1/networks/{network}/policy/suggestion';
  const suggestion = await api.get(path, { network, ...query });
  out.show(suggestion, ({ rules }) => policyFileText(rules).trimEnd());
  const { rules, added, leftOut = [], unevenMembers = [], endedNames = [] } = suggestion;
  out.note(`${counted(added.length, 'new rule')}, ${rules.length - added.length} kept`);
  for (const note of [...sinceNote(suggestion), ...coverageNotes(suggestion, network)])
    out.note(note);
  for (const note of [...leftOutNotes(leftOut), ...unevenMembers.map(unevenNote)]) out.note(note);
  if (endedNames.length > 0) out.note(endedNote(endedNames));
  if (added.length > 0)
    out.note(
      'These rules allow only what was seen. If your services elect a leader, audit a failover too.',
    );
}

function unevenNote(names: readonly string[]): string {
  const text = `${names.join(', ')} look alike but got different rules. If they can replace each other, write their rules for a label or an alias that they share.`;
  return `${colors.yellow('warning:')} ${printableLine(text)}`;
}

function endedNote(names: readonly string[]): string {
  const text = `Some rules select containers that have ended: ${listed(names)}. A new container with another name will be refused. Start such jobs with a fixed --name, or with a label such as --label job=backup, and write label:job=backup in their rules.`;
  return `${colors.yellow('warning:')} ${printableLine(text)}`;
}

function leftOutNotes(all: readonly LeftOutFlow[]): string[] {
  return [...new Set(all.map(({ detail }) => detail))].flatMap((detail) => [
    `${colors.yellow('left out:')} ${printableLine(detail)}`,
    ...all.filter((flow) => flow.detail === detail).map((flow) => `  ${flowText(flow)}`),
  ]);
}
