// The variant in which each container of a member publishes a port with `ports:`. Docker then gives
// it a second interface, on docker_gwbridge.

import { demand, demandEqual } from '../checks';
import { addressOf, internetAddress } from '../hosts';
import { members, type Member, type Project, type ProjectFiles } from './project';

interface Mapping {
  readonly member: Member;
  readonly service: string;
  readonly hostPort: number;
  readonly port: number;
}

/** The host ports differ, since all members of the control share a host. */
function mappingsOf({ services, ports }: ProjectFiles): Mapping[] {
  return members.flatMap((member) =>
    ports.map((port, at) => {
      const hostPort = 20_000 + 10 * at + member;
      return { member, service: `${services[at]}${member}`, hostPort, port };
    }),
  );
}

/** Returns the text of a compose.override.yml. */
export function fileWithPorts(files: ProjectFiles): string {
  const services = mappingsOf(files).map(
    ({ service, hostPort, port }) => [service, { ports: [`${hostPort}:${port}`] }] as const,
  );
  return JSON.stringify({ services: Object.fromEntries(services) });
}

/** Each mapped port answers from outside, and its container sends from its address in Skein. */
export async function demandOneAddress(project: Project): Promise<void> {
  for (const { member, service, hostPort } of mappingsOf(project.files)) {
    const host = project.hostOf(member);
    const connect = 'timeout 5 bash -c "</dev/tcp/$1/$2"';
    await project.hosts.outside(connect, addressOf(host), String(hostPort));
    const id = await project.compose(member, `ps -q ${service}`);
    const format = '{{.State.Pid}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
    const [pid, own] = (await project.on(host, `docker inspect -f '${format}' ${id}`)).split(' ');
    demand(own !== undefined && own !== '', `${service} has no address`);
    const route = await project.on(host, `nsenter -t ${pid} -n ip route get ${internetAddress}`);
    demandEqual(`the source address of ${service}`, /src (\S+)/.exec(route)?.[1] ?? route, own);
  }
}
