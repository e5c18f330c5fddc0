// skein service move: gives a service to another host.

import { listed } from '@skein/basics';
import { demandConsent, type Session } from '../framework/session';
import { warn } from '../output/texts';

const route = '/v1/networks/{network}/services/{service}:move';
const maxNamed = 10;

export async function move(
  { api, out }: Session,
  network: string,
  service: string,
  host: string,
  { yes = false }: { yes?: boolean },
): Promise<void> {
  const plan = await api.post(route, { host, dryRun: true }, { network, service });
  const copies = plan.formerCopies.map((copy) => `${copy.name} on ${copy.host}`);
  const former = listed(copies, maxNamed);
  const effect =
    copies.length === 0
      ? 'No other host loses it.'
      : `${former} will get no clients, and will not start again.`;
  if (plan.excludingLabel !== undefined)
    warn(
      out,
      `${plan.service} starts on ${host} only if its file admits that host. Its containers have the label skein.hosts=${plan.excludingLabel}, which does not`,
    );
  const question = `Data does not move. ${effect} Move ${plan.service} to ${host}?`;
  if (!(await demandConsent(question, yes))) return;
  const moved = await api.post(route, { host }, { network, service });
  out.show(moved, () => [
    `service ${moved.service} belongs to ${host} now: start it there`,
    ...(copies.length === 0
      ? []
      : [`its data has not moved: it is still with ${former}, which gets no clients`]),
  ]);
}
