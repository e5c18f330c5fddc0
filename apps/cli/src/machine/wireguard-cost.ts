// The text about the CPU cost of encryption on a host whose kernel has no WireGuard.

export const programCost = 'wireguard-go, which takes a whole core for a few hundred Mbit/s';
