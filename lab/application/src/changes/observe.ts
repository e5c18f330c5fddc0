// What each container reaches under each name, whether it reaches the outside, and who answers on each published port. The lines contain no
// address or id, so that two sides can be compared.

import {
  aliasNames,
  containerOf,
  identityOf,
  nameInSkein,
  nameServer,
  networkKeys,
  networksOf,
  serviceNames,
  type NetworkKey,
  type Project,
  type Service,
  type World,
} from './projects';
import type { Side } from './side';

/**
 * The connections to a name that has one address, for each container that has the name. They miss one of its backends less than once in 500
 * times, and the comparison is then repeated.
 */
const connectionsPerContainer = 7;

/** Each line is `ASKER asks QUESTION: ANSWER`, and replicas have equal lines. Sorted. */
export async function observe(side: Side, world: World): Promise<string[]> {
  const { runtime } = side;
  const ofProjects =
    runtime === 'docker'
      ? `$(docker ps -q --filter label=com.docker.compose.project)`
      : '$(podman ps -q)';
  const ports = (host: string): string[] =>
    world.projects
      .flatMap(({ services }) => services)
      .filter(({ port, place }) => port !== undefined && side.hostOf(place) === host)
      .map(
        ({ port }) =>
          `echo host: port-${port} $(timeout 2 busybox wget -qO- http://192.0.2.${host.slice(1)}:${port}/id 2>/dev/null)`,
      );
  const outputs = side.hosts.map((host) =>
    side.machines.on(
      host,
      // Much faster than the runtime's `exec`.
      `for pid in $(echo ${ofProjects} | xargs -r ${runtime} inspect -f '{{.State.Pid}}'); do
         [ ! -s /proc/$pid/root/id ] || timeout 15 nsenter -t $pid -n -m -r /bin/sh -c '${probeOf(world, side.isSkein)}' 2>/dev/null || true
       done; ${ports(host).join('; ')}`,
    ),
  );
  const lines = (await Promise.all(outputs))
    .join('\n')
    .split('\n')
    .filter((line) => line !== '');
  return lines
    .map((line) => {
      const [asker = '', question, ...answers] = line.split(' ');
      const reached = [...new Set(answers)].map(withoutHostName);
      // A service without containers refuses connections, and on a bridge it has no address.
      return lineOf(
        withoutHostName(asker),
        question ?? '',
        reached.join() === 'refused' ? [] : reached,
      );
    })
    .sort();
}

const withoutHostName = (text: string): string => text.replace(/:.*/, '');
const lineOf = (asker: string, question: string, reached: readonly string[]): string =>
  `${asker} asks ${question}: ${reached.toSorted().join(' ') || 'nothing'}`;

/** A script without single quotes, for a container. Each question is `NAME:PORT,CONNECTIONS`. */
function probeOf(world: World, hasServiceAddresses: boolean): string {
  const { runtime, projects } = world;
  const containers = projects.flatMap((project) =>
    project.services.flatMap(({ name, hasGuest }) => {
      const container = containerOf(runtime, project, name);
      return [`${container}:80,1`, ...(hasGuest ? [`${container}:81,1`] : [])];
    }),
  );
  const names = [...new Set([...serviceNames, ...aliasNames, 'pod'])].map((name) => {
    const counts = projects.flatMap((project) =>
      networkKeys.map((key) => holdersOf(name, key, project, world).length),
    );
    return `${name}:80,${hasServiceAddresses ? connectionsPerContainer * Math.max(1, ...counts) : 1}`;
  });
  return `read -r me </id
    for question in ${[...names, ...containers].join(' ')}; do
      asked=\${question%,*} last=; set --
      for word in $(nslookup -type=a \${asked%:*}); do
        case $last$word in Address:*:*) ;; Address:?*) set -- "$@" http://$word:\${asked#*:}/id ;; esac
        last=$word
      done
      while [ $# -ge 1 ] && [ $# -lt \${question#*,} ] && { [ $# = 1 ] || [ $1 = $2 ]; }; do set -- $1 "$@"; done
      if [ $# = 0 ]; then echo $me $asked; else echo $me $asked $(wget -qO- "$@" || echo refused); fi
    done
    echo $me outside $(timeout 1 nslookup -type=a outside. ${nameServer} | grep -o NXDOMAIN)`;
}

/**
 * The lines that Skein must have, from those of the bridge. They differ in one documented case: a name that is in several networks of the
 * asker means those in the first of them, in alphabetical order.
 */
export function expectedOf(onBridge: readonly string[], world: World): string[] {
  const expected = onBridge.map((line) => {
    const [, asker = '', name = ''] = /^(\S+) asks (\S+):80: /.exec(line) ?? [];
    const project = world.projects.find((each) => asker.startsWith(`${each.name}/`));
    const service = project?.services.find(
      (each) => identityOf(project, each) === asker.replace(/\/guest$/, ''),
    );
    if (project === undefined || service === undefined) return line;
    const holders = networksOf(service)
      .toSorted((a, b) => (nameInSkein(project, a) < nameInSkein(project, b) ? -1 : 1))
      .map((key) => holdersOf(name, key, project, world))
      .filter((some) => some.length > 0);
    return holders.length > 1 ? lineOf(asker, `${name}:80`, holders[0] ?? []) : line;
  });
  return expected.sort();
}

function holdersOf(
  name: string,
  key: NetworkKey,
  own: Project,
  { projects, pod }: World,
): string[] {
  const hasName = (service: Service): boolean =>
    service.networks[key] !== undefined && [service.name, ...service.networks[key]].includes(name);
  const ofProjects = (key === 'wide' ? projects : [own]).flatMap((project) =>
    project.services
      .filter(hasName)
      .flatMap((service) =>
        Array.from({ length: service.replicas }, () => identityOf(project, service)),
      ),
  );
  return key === 'wide' && pod?.alias === name ? [...ofProjects, 'pod'] : ofProjects;
}

/** Two sides on which nothing runs would not differ. */
export function missingIn(lines: readonly string[], { runtime, projects }: World): string[] {
  return projects.flatMap((project) =>
    project.services.flatMap((service) => {
      const identity = identityOf(project, service);
      const line = lineOf(identity, `${containerOf(runtime, project, service.name)}:80`, [
        identity,
      ]);
      const found = lines.filter((each) => each === line).length;
      return found === service.replicas
        ? []
        : `the bridge has ${found} of ${service.replicas} lines '${line}'`;
    }),
  );
}
