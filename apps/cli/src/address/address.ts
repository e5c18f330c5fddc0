// skein address show, skein address audit, skein explain

import type { HistoryGap, Holding, TriedConnection } from '@skein/contracts';
import { notCheckedText, SkeinError } from '@skein/errors';
import { colors, time } from '@skein/cli-output';
import { parseMoment } from '../output/moment';
import type { Session } from '../framework/session';

type Step = TriedConnection['steps'][number];

export async function show(
  { api, out }: Session,
  address: string,
  options: { network?: string; at?: string },
) {
  const { network, at: moment } = options;
  const at = moment === undefined ? undefined : parseMoment(moment, Date.now());
  const found = await api.get('/v1/addresses/{address}', { address, network, at });
  const row = (holding: Holding) => ({
    network: holding.network,
    holder: holding.endpointName ?? holding.endpointId ?? holding.kind,
    host: holding.host,
    since: `${time(holding.since)} (${holding.sinceRevision})`,
    until:
      holding.until === undefined ? undefined : `${time(holding.until)} (${holding.untilRevision})`,
    request: holding.request,
  });
  const { holders, past, missing = [] } = found;
  const when = at === undefined ? 'now' : `at ${at}`;
  out.show(found, () => [
    out.tableOf(holders.map(row), `${address} is not allocated ${when}`),
    past.length > 0 && `\n${colors.bold('before')}\n${out.tableOf(past.map(row), '')}`,
    missing.length > 0 && `\n${missing.map(gapText).join('\n')}`,
  ]);
}

function gapText({ fromRevision, throughRevision, since, until }: HistoryGap): string {
  const start = since === undefined ? '' : `from ${time(since)} (${fromRevision}) `;
  return `history is missing ${start}until ${time(until)} (${throughRevision})`;
}

/** Exit code 4 if differences remain. */
export async function audit(
  { api, out }: Session,
  options: { network?: string; repair?: boolean; grace?: number },
) {
  const { network, repair, grace: graceMs } = options;
  const asked = api.post('/v1/addresses:audit', { network, repair, graceMs });
  const found = await out.progress(
    'comparing the store, the services and the kernels of all hosts',
    asked,
  );
  const examined = Object.entries(found.examined).map(([what, count]) => `${count} ${what}`);
  const rows = found.findings.map(({ kind, subject, outcome, message, repair: step }) => {
    const details = step === undefined ? message : `${message}; ${step}`;
    return { finding: kind, subject, outcome, details };
  });
  const isRepairable = found.findings.some((finding) => finding.outcome === 'repairable');
  const command = 'skein address audit --repair';
  const scope = network === undefined ? '' : ` --network ${network}`;
  out.show(found, () => [
    `checked ${examined.join(', ')} at revision ${found.revision}`,
    found.silent.length > 0 && colors.yellow(`no answer from ${found.silent.join(', ')}`),
    `\n${out.tableOf(rows, 'no differences found')}`,
    isRepairable && `to repair them, run \`${command}${scope}\``,
  ]);
  if (!found.ok) process.exitCode = 4;
}

/** Exit code 4 if the path is broken, 5 if a part of it is unknown. */
export async function explain(
  session: Session,
  network: string,
  from: string,
  to: string,
  { port, connect }: { port?: string; connect?: boolean },
) {
  const path = { network, from, to, port };
  if (connect === true) return tryConnection(session, path);
  const { api, out } = session;
  const found = await out.progress('asking all hosts on the path', api.get('/v1/explain', path));
  out.show(found, () => {
    const steps = found.steps.map((each, at) => stepText(each, at === found.firstWrong));
    // A connection can be tried only from a container.
    const isFromOutside = found.steps.some(({ step }) => step === 'port');
    const unchecked = isFromOutside
      ? `${notCheckedText} \`skein doctor\` names the rules of a host that close a published port.`
      : `${notCheckedText} To check them, add --connect and a TCP port.`;
    return `${steps.join('\n')}\n\n${unchecked}\n${verdictText(found)} at revision ${found.revision}`;
  });
  if (!found.ok) process.exitCode = found.isUnknown === true ? 5 : 4;
}

/** Exit code 4 unless it has connected. */
async function tryConnection({ api, out }: Session, path: { port: string | undefined }) {
  if (path.port === undefined) {
    const message = '--connect needs a TCP port: add --port, such as --port 5432';
    throw new SkeinError('invalid_request', message, { field: 'port' });
  }
  const found = await out.progress('connecting', api.post('/v1/explain:connect', path));
  out.show(found, () => {
    const shown = found.steps.filter(({ ok, step }) => !ok || step === 'connection');
    const { outcome } = found.connection;
    const verdict = found.ok ? colors.green(outcome) : colors.red(`not connected: ${outcome}`);
    return `${shown.map((step) => stepText(step, false)).join('\n')}\n\n${verdict}`;
  });
  if (!found.ok) process.exitCode = 4;
}

function stepText({ ok, isUnknown, step, detail }: Step, isFirstWrong: boolean): string {
  const mark = ok ? colors.green('✔') : isUnknown ? colors.yellow('?') : colors.red('✘');
  const look = isFirstWrong ? colors.red('   ← look here first') : '';
  return `${mark} ${colors.bold(step)}${look}\n    ${detail}`;
}

interface Verdict {
  readonly ok: boolean;
  readonly isUnknown?: boolean | undefined;
  readonly firstWrong?: number | undefined;
  readonly steps: readonly { readonly step: string }[];
}

export function verdictText({ ok, isUnknown, steps, firstWrong = -1 }: Verdict): string {
  if (ok) return colors.green('the path is complete');
  const at = steps[firstWrong]?.step;
  if (isUnknown === true) return colors.yellow(`no fault found, but the state of ${at} is unknown`);
  return colors.red(`the path is broken at ${at}`);
}
