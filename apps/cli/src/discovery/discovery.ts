// skein discovery list: asks the socket that proxies on this machine use.

import { colors, type Output } from '@skein/cli-output';
import type { DiscoveryReport, LeftOutReason } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { requestOverSocket } from '@skein/machine';
import { discoveryReportPath, maxListingBytes } from '@skein/share';
import { invalidField } from '../framework/invalid-field';
import { warn } from '../output/texts';

const timeoutMs = 5_000;

const explanations: Readonly<Record<LeftOutReason, string>> = {
  starting: 'it is starting, or its health check has not passed yet',
  unhealthy: 'its health check fails',
  paused: 'it is paused',
  stopping: 'it has been told to stop',
  stopped: 'it has ended',
  check_failing: "the check of its service fails; see 'skein service show'",
  host_lost: 'its host does not answer',
  host_drained: 'its host is drained, and another host has a replica',
  not_reported:
    "its labels are not known; only Docker, and Podman with its API's socket, tell them",
  too_large: `its labels, exposed ports and named variables exceed ${maxListingBytes / 1_024} KiB`,
  one_off: "it is a container of 'compose run'",
  second_copy: "it is a second copy of its service; see 'skein doctor'",
  duplicate_id: 'a container on another host has the same id; create one of them again',
};

export async function listDiscovered(out: Output, { socket }: { socket: string }): Promise<void> {
  const report = await askSocket(socket);
  const containers = report.containers.toSorted(
    (a, b) =>
      a.network.localeCompare(b.network) ||
      a.name.localeCompare(b.name) ||
      a.host.localeCompare(b.host),
  );
  const rows = containers.map(({ network, name, host, addresses, ports, reason }) => [
    network,
    name,
    host,
    addresses.join(', '),
    ports.join(', '),
    reason === undefined ? 'listed' : colors.yellow(reason),
  ]);
  const head = ['network', 'container', 'host', 'addresses', 'ports', 'state'];
  const none = 'this host has no container in a network with --discovery';
  out.show({ ...report, containers }, () => out.table(head, rows, none));
  for (const reason of new Set(containers.flatMap((each) => each.reason ?? [])))
    out.note(`${reason}: left out because ${explanations[reason]}`);
  if (!report.hasAgent)
    warn(out, `the list is not updated until the agent runs and reaches the cluster`);
}

async function askSocket(socketPath: string): Promise<DiscoveryReport> {
  // Without a path, Node would connect to a TCP port.
  if (socketPath === '') throw invalidField('socket', 'must be a path');
  try {
    const signal = AbortSignal.timeout(timeoutMs);
    const { text } = await requestOverSocket({ socketPath, path: discoveryReportPath, signal });
    const report = JSON.parse(text) as Partial<DiscoveryReport>;
    if (Array.isArray(report.containers)) return report as DiscoveryReport;
    throw new Error('it is not the socket of Skein');
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'EACCES')
      throw new SkeinError('forbidden', `Cannot use ${socketPath}: run this as root`, { cause });
    const reason =
      code === 'ENOENT'
        ? 'it exists once this host has a container in a network with --discovery'
        : message;
    throw new SkeinError('unavailable', `Cannot ask ${socketPath}: ${reason}`, { cause });
  }
}
