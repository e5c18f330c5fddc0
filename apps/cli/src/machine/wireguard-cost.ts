// What a host pays for encryption if its kernel has no WireGuard.

export const programCost = 'wireguard-go, which takes a whole core for a few hundred Mbit/s';
