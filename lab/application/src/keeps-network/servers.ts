// Small web servers on h2 that answer with their names, and the checks that the rows share.

import { demandEqual, soon } from '../checks';
import { manager, returnMs, sideNetwork, type Scene } from '../without-managers/scene';

/** How long a row goes on looking after the cluster is whole again. */
export const watchSeconds = 5;

export const numbered = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${name}-${index + 1}`);

/** Starts the servers one after the other. `$n` in the options counts from 11. */
export async function startServers(
  scene: Scene,
  names: readonly string[],
  options = `--network ${sideNetwork}`,
): Promise<void> {
  await scene.hosts.on(
    'h2',
    `n=10; for name in ${names.join(' ')}; do n=$((n + 1))
       docker run -d --init --restart always --label server --name $name ${options} busybox sh -c "echo $name >/index.html; exec httpd -f -h /"
     done`,
  );
  await untilServersAnswer(scene, names);
}

export async function removeServers({ hosts }: Scene): Promise<void> {
  await hosts.on('h2', 'docker ps -aq --filter label=server | xargs -r docker rm -f');
}

/** Waits until each name leads the other worker to the server of that name. */
export function untilServersAnswer({ hosts }: Scene, names: readonly string[]): Promise<void> {
  const script = `for name in ${names.join(' ')}; do [ "$(curl -fs -m 1 http://$name/)" = $name ] || printf "$name "; done`;
  return soon(async () => {
    const silent = await hosts.on('h3', `docker exec probe-h3 sh -c '${script}'`);
    demandEqual('the servers that do not answer', silent, '');
  }, returnMs);
}

/** Returns a line for each address of Docker's running containers on h2. */
async function interfaces({ hosts }: Scene): Promise<string[]> {
  const printed = await hosts.on(
    'h2',
    `docker ps -q --filter status=running | xargs docker inspect -f '{{.Name}} {{.State.Pid}}' | while read name pid; do
       nsenter -t $pid -n ip -brief -4 address show scope global | sed "s|^|$name (pid $pid) |" | tr -s ' '
     done`,
  );
  return printed.split('\n').map((line) => line.trim());
}

/** Runs the work, and throws if a container on h2 has lost an interface or has restarted. */
export async function keepingInterfaces(scene: Scene, work: () => Promise<void>): Promise<void> {
  const before = await interfaces(scene);
  try {
    await work();
    await scene.sendRequests(watchSeconds);
  } finally {
    // A lost interface is the likely cause of any other failure, so it is reported instead.
    const after = await interfaces(scene);
    const lost = before.filter((line) => !after.includes(line));
    demandEqual('the interfaces that containers have lost', lost.join(', '), '');
  }
}

/** Boots the manager. No running container may notice that, and all servers must answer then. */
export async function returnManager(scene: Scene, servers: readonly string[]): Promise<void> {
  await keepingInterfaces(scene, async () => {
    await scene.hosts.bootAgain(manager);
    await scene.operator.untilHealthy();
  });
  await untilServersAnswer(scene, servers);
}
