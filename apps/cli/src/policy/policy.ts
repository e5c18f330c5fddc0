// skein policy …

import type { changePolicyContract, ReplyOf } from '@skein/contracts';
import { colors, counted } from '@skein/cli-output';
import { unmatchedText, withProjects } from '@skein/gateway-client';
import { isDeviceKey, policyFileText, ruleLine } from '@skein/share';
import type { Session } from '../framework/session';
import { downHostAdvice } from '../output/network-hosts';
import { coverageNotes, flowTable } from './flows';
import { invalidOption } from '../framework/invalid-field';
import { causeText, warn } from '../output/texts';

type Changed = ReplyOf<typeof changePolicyContract>;
type NotedPolicy = Pick<Changed, 'network' | 'policy' | 'unmatched'> & Partial<Changed>;

interface ChangeOptions {
  readonly dryRun?: boolean;
  readonly wait?: number;
}

interface AllowOptions extends ChangeOptions {
  readonly name?: string;
  readonly from: string[];
  readonly to: string[];
  readonly port?: string[];
}

const route = '/v1/networks/{network}/policy';

export async function list({ api, out }: Session, network: string) {
  const found = await api.get(route, { network });
  const rows = found.rules.map(({ name, from, to, ports }) => {
    return { rule: name, from, to, ports: ports?.join(', ') ?? 'any' };
  });
  out.showTable(found, rows, `no rules; add one with \`skein policy allow ${found.network}\``);
  if (found.changed) out.note(`last changed ${causeText(found.changed)}`);
  for (const note of notesOf(found)) out.note(note);
}

export async function exportRules({ api, out }: Session, network: string) {
  const { rules } = await api.get(route, { network });
  await out.showData({ rules }, policyFileText(rules).trimEnd());
}

export async function allow(session: Session, network: string, options: AllowOptions) {
  const { name, from, to, port: ports, ...query } = options;
  const sides = { from: only('from', from), to: only('to', to) };
  const asking = { api: session.api, note: (text: string) => session.out.note(text) };
  const body = { name, ...(await withProjects(asking, network, sides)), ports };
  await show(session, options, session.api.post(`${route}/rules`, body, { network, ...query }));
}

export async function remove(
  session: Session,
  network: string,
  rules: string[],
  options: ChangeOptions,
) {
  const values = { network, names: rules.join(','), ...options };
  await show(session, options, session.api.delete(`${route}/rules`, values));
}

export async function apply(
  session: Session,
  network: string,
  { file, ...query }: ChangeOptions & { file: string[] },
) {
  const { readPolicyFile } = await import('./policy-file');
  const { rules, located } = readPolicyFile(only('file', file), network);
  const changing = session.api.post(route, { rules }, { network, ...query });
  await show(session, query, changing.catch(located));
}

/** A second value would silently replace the first. */
function only(field: 'from' | 'to' | 'file', [first = '', ...others]: readonly string[]): string {
  if (others.length === 0) return first;
  const remedy = field === 'file' ? 'put all rules into one file' : 'add a rule for each selector';
  throw invalidOption(field, `--${field} is given twice: ${remedy}`);
}

async function show({ out }: Session, { dryRun }: ChangeOptions, changing: Promise<Changed>) {
  const changed = await out.progress('changing the rules', changing);
  const { added, removed, rule, refused, hostFaults = [] } = changed;
  const lines = [
    ...removed.map((each) => ({ name: each.name, text: colors.red(`- ${ruleLine(each)}`) })),
    ...added.map((each) => ({ name: each.name, text: colors.green(`+ ${ruleLine(each)}`) })),
  ].sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
  const kept = rule && lines.length === 0 ? [`  ${ruleLine(rule)}`] : [];
  out.show(changed, () => [
    ...kept,
    ...lines.map(({ text }) => text),
    ...refusedLines(out, changed),
    summary(changed, dryRun),
  ]);
  for (const { host, message, code } of hostFaults) {
    warn(out, `${host} failed to program it: ${message} (${code})`);
  }
  for (const note of notesOf(changed)) out.note(note);
  for (const note of refused ? coverageNotes(refused, changed.network) : []) out.note(note);
}

function refusedLines(out: Session['out'], { refused }: Changed): string[] {
  if (refused === undefined || refused.collected === 'none') return [];
  if (refused.flows.length === 0 && !refused.allowed)
    return ['no connection was seen lately, so these rules are untested'];
  if (refused.flows.length === 0)
    return ['these rules allow every connection that was seen lately'];
  return [`\nseen lately, and not allowed by these rules:\n${flowTable(out, refused.flows, '')}\n`];
}

function summary(
  { network, policy, added, removed, ruleCount, revision, behind }: Changed,
  dryRun = false,
): string {
  const rules = counted(ruleCount, 'rule', 'rules');
  if (dryRun) return `dry run, nothing was changed: ${network} would have ${rules}`;
  const same = added.length + removed.length === 0 ? 'nothing to change: ' : '';
  const at = `${same}${network} has ${rules} at revision ${revision}`;
  if (behind.length > 0)
    return `${at}, ${colors.yellow('not confirmed by')} ${behind.join(', ')}\n${downHostAdvice}`;
  return policy === 'allow'
    ? at
    : `${at}, ${policy === 'deny' ? 'enforced' : 'audited'} on all hosts`;
}

function notesOf({ network, policy, unmatched, added = [] }: NotedPolicy): string[] {
  const notes = unmatched.map(unmatchedText);
  // Rules that lead to devices count under any policy.
  if (policy !== 'deny' && !(added.length > 0 && added.every(({ to }) => isDeviceKey(to)))) {
    notes.push(
      `the policy is ${policy}, so nothing is refused until \`skein network update ${network} --policy deny\``,
    );
  }
  return notes.map((text) => `${colors.yellow('note:')} ${text}`);
}
