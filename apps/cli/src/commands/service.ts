// skein service …: names for several endpoints of a network.

import type { Backend } from '@skein/contracts';
import { fields, time } from '@skein/cli-output';
import { demandConsent, type Session } from '../session';
import { portsText, portWarnings } from './service-ports';

const reasons: Readonly<Record<NonNullable<Backend['reason']>, string>> = {
  host_down: 'its host is down',
  starting: 'starting: its health check has not passed yet',
  unhealthy: 'unhealthy: its health check fails',
  paused: 'paused',
  stopping: 'stopping',
  stopped: 'stopped',
  check_failing: "the service's health check fails",
  check_pending: "the service's health check has no result yet",
};

export async function list({ api, out }: Session, network: string) {
  const services = await api.list('/v1/networks/{network}/services', 'services', { network });
  out.show({ services }, () =>
    out.table(
      ['service', 'live', 'suspended', 'backends', 'declared', 'ports'],
      services.map((each) => [
        each.name,
        each.live,
        each.suspended,
        each.backends.map(({ name }) => name).join(', '),
        time(each.declared?.at),
        portsText(each.publishing),
      ]),
      'no services; create one with `skein attach … --service <name>`',
    ),
  );
}

export async function show({ api, out }: Session, network: string, service: string) {
  const found = await api.get('/v1/networks/{network}/services/{service}', { network, service });
  out.show(found, () => {
    const facts = fields([
      ['service', found.name],
      ['network', found.network],
      ['ports', portsText(found.publishing)],
      ['live', found.live],
      ['suspended', found.suspended],
      ['declared', found.declared && `${time(found.declared.at)} by ${found.declared.request}`],
      ['revision', found.revision],
    ]);
    const backends = out.table(
      ['backend', 'host', 'addresses', 'state', 'reason'],
      found.backends.map((each) => [
        each.name,
        each.host,
        each.addresses.join(', '),
        each.state,
        each.reason && reasons[each.reason],
      ]),
      'no backends',
    );
    return [facts, backends, portWarnings(found.publishing).join('\n')]
      .filter(Boolean)
      .join('\n\n');
  });
}

export async function declare(
  { api, out }: Session,
  network: string,
  name: string,
  { label }: { label?: Record<string, string> },
) {
  const body = { name, ...(label === undefined ? {} : { labels: label }) };
  const made = await api.post('/v1/networks/{network}/services', body, { network });
  out.show(made, () => `service ${name} created at revision ${made.revision}`);
}

export async function withdraw(
  { api, out }: Session,
  network: string,
  service: string,
  { yes = false }: { yes?: boolean },
) {
  if (!(await demandConsent(`Delete service ${service} of ${network}?`, yes))) return;
  const gone = await api.delete('/v1/networks/{network}/services/{service}', {
    network,
    service,
  });
  out.show(gone, () => `service ${service} deleted at revision ${gone.revision}`);
}
