// What clients of the scenarios for services get over TCP and UDP in both families.

export const everyWay = <T>(value: T) => ({ tcp4: value, tcp6: value, udp4: value, udp6: value });

/** Those of these backends at port 80. */
export function answers(backends: readonly string[], client4: string, client6: string) {
  const to = (client: string) => backends.map((backend) => `${backend} ${client} 80`);
  return { tcp4: to(client4), tcp6: to(client6), udp4: to(client4), udp6: to(client6) };
}

/** Without their counts. */
export function answersOf(counted: Record<string, Record<string, number>>) {
  const ways = Object.entries(counted);
  return Object.fromEntries(ways.map(([way, counts]) => [way, Object.keys(counts).sort()]));
}

/** What `fromOnePort` returns if backend b tells the connections through this many hosts apart. */
export function separateClients(hosts: number): Record<string, string>[] {
  const [ip4, ip6] = ['192.0.2.4', 'fd99::4'].map((each) => `b ${each} on a port of its own`);
  return Array.from(
    { length: hosts },
    () => ({ tcp4: ip4, tcp6: ip6, udp4: ip4, udp6: ip6 }) as Record<string, string>,
  );
}

/** What `afterMove` returns if TCP is reset and UDP goes on. */
export const resetOrContinued = {
  tcp4: 'ECONNRESET',
  tcp6: 'ECONNRESET',
  udp4: 'b 192.0.2.4 80',
  udp6: 'b fd99::4 80',
};
