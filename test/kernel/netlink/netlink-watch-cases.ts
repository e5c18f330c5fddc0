// Commands that the scenario runs in order, and whether each changes a network, its sandbox or the host's firewall.

export const cases: [command: string, isChange: boolean][] = [
  ['ip -n network addr show; bridge -n network fdb show; ip -n sandbox route show', false],
  ['bridge -n network fdb add 02:00:00:00:00:01 dev vx0 dst 192.0.2.2', true],
  ['bridge -n network fdb del 02:00:00:00:00:01 dev vx0', true],
  ['bridge -n network link set dev port learning off', true],
  ['ip -n network neigh add 10.0.0.9 lladdr 02:00:00:00:00:01 dev vx0', true],
  ['ip -n network link set port mtu 1300', true],
  ['ip -n network addr add 10.0.0.1/24 dev br0', true],
  ['ip -n sandbox addr add 10.0.0.2/24 dev eth0', true],
  ['ip -n sandbox route add 10.1.0.0/24 dev lo', true],
  ['ip -n network neigh replace 10.0.0.9 lladdr 02:00:00:00:00:01 dev vx0 nud stale', true],
  ['ip -n network neigh replace 10.0.0.9 lladdr 02:00:00:00:00:01 dev vx0', true],
  ['ip -n network neigh del 10.0.0.9 dev vx0', true],
  // Both sides only learn each other's MAC.
  ['ip netns exec sandbox ping -c 1 10.5.0.1', false],
  ['ip netns exec network nft add table bridge filter', true],
  ['nft add table inet members', true],
  ['nft list ruleset; ip netns exec network nft list ruleset', false],
  ['ip netns exec sandbox nft add table inet own', false],
  ['nft flush ruleset', true],
  // More messages than a socket holds.
  ['seq -f "route add blackhole 10.9.0.0/16 metric %g" 5000 | ip -n network -batch -', true],
  ['ip -n network link set port mtu 1400', true],
  ['ip netns del network; ip netns add network', true],
  ['ip netns del network', true],
];
