// Connections of `lan` that reach port 8080 through several hosts, in the world of services.

import { forEach, peers, tcp, udp } from './services-world';
import { sh } from './shell';
import type { Target } from './talker-program';

const { lan } = peers;
/** Below the ports that the kernel chooses. */
let lastPort = 20_000;
export const newClientPort = (): number => (lastPort += 1);

/** Opens a connection in each way, from this port to the addresses that end with `host`. Returns their ids. */
export async function openFrom(fromPort: number, host: number): Promise<Record<string, string>> {
  const [ip4, ip6] = [`192.0.2.${host}`, `fd99::${host}`];
  const ways: Record<string, Target> = {
    tcp4: tcp(ip4, 8080),
    tcp6: tcp(ip6, 8080),
    udp4: udp(ip4, 8080),
    udp6: udp(ip6, 8080),
  };
  return forEach(ways, async (to, way) => {
    const id = `${way} ${fromPort} ${host}`;
    await lan.run('open', id, { ...to, fromPort });
    return id;
  });
}

/** The backend's name, and the address and port that it sees. */
export const clientsOf = (ids: Record<string, string>): Promise<Record<string, string>> =>
  forEach(ids, (id) => lan.run('say', id, 'port'));

/** Connects from one port to each host in turn, and then uses all connections again. Tells for each host what the backend sees. */
export async function fromOnePort(...hosts: number[]): Promise<Record<string, string>[]> {
  const port = newClientPort();
  const opened: Record<'ids' | 'first', Record<string, string>>[] = [];
  for (const host of hosts) {
    const ids = await openFrom(port, host);
    opened.push({ ids, first: await clientsOf(ids) });
  }
  const seen = [];
  for (const { ids, first } of opened) {
    const sharers = (way: string, client: string): number =>
      opened.filter((each) => each.first[way] === client).length;
    seen.push(
      await forEach(await clientsOf(ids), async (client, way) =>
        client === first[way] && sharers(way, client) === 1
          ? client.replace(/ \d+$/, ' on a port of its own')
          : `${first[way]}, then ${client}`,
      ),
    );
  }
  return seen;
}

/** Opens connections to a floating address, and routes it to another host. Returns the next answers. */
export async function afterMove(from: number, to: number): Promise<Record<string, string>> {
  const hold = (verb: string, host: number): string =>
    sh(`ip -n h${host} addr ${verb} 192.0.2.99/32 dev lo; ip -n h${host} addr ${verb} fd99::99/128 dev lo nodad 2>&1
      ip -n lan route ${verb} 192.0.2.99 via 192.0.2.${host}; ip -n lan route ${verb} fd99::99 via fd99::${host}`);
  hold('add', from);
  const ids = await openFrom(newClientPort(), 99);
  await clientsOf(ids);
  hold('del', from);
  hold('add', to);
  const answers = await forEach(ids, (id) => lan.run('say', id));
  hold('del', to);
  return answers;
}
