// skein record …

import { colors, counted } from '@skein/cli-output';
import type { RecordView } from '@skein/contracts';
import type { Session } from '../framework/session';
import { programmedText, warn } from '../output/texts';

interface Options {
  readonly wait?: number;
}

const route = '/v1/networks/{network}/records';

export async function list({ api, out }: Session, network: string) {
  const records = await api.list(route, 'records', { network });
  const rows = records.map(({ name, targets }) => ({ name, 'leads to': targets.join(', ') }));
  const none = `no records; add one with \`skein record add ${network} NAME TARGET\``;
  out.showTable({ records }, rows, none);
}

export function add(
  session: Session,
  network: string,
  name: string,
  targets: string[],
  options: Options,
) {
  return change(session, network, { add: [{ name, targets }] }, options);
}

export function remove(session: Session, network: string, names: string[], options: Options) {
  return change(session, network, { remove: names }, options);
}

async function change({ api, out }: Session, network: string, body: object, { wait }: Options) {
  const changing = api.post(route, body, { network, wait });
  const changed = await out.progress('changing the records', changing);
  const { added, removed, recordCount, behind, warnings } = changed;
  const lineOf = ({ name, targets }: RecordView): string => `${name} → ${targets.join(', ')}`;
  const same = added.length + removed.length === 0 ? 'nothing to change: ' : '';
  out.show(changed, () => [
    ...removed.map((record) => colors.red(`- ${lineOf(record)}`)),
    ...added.map((record) => colors.green(`+ ${lineOf(record)}`)),
    `${same}${changed.network} has ${counted(recordCount, 'record')}, ${programmedText(behind)}`,
  ]);
  for (const warning of warnings) warn(out, warning);
}
