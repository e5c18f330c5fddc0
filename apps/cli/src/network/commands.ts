// Commands for networks, their subnets and their routes.

import { count, label, milliseconds, repeat } from '../framework/command-options';
import { mtuOrAuto, withNetworkOptions } from './network-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerNetworkCommands(program: SkeinCommand): void {
  const network = program.command('network').description('manage networks and their subnets');
  const load = () => import('./network');
  withNetworkOptions(network.command('create <name>'))
    .description('create a network; without --subnet, one is allocated from the default pools')
    .option('--subnet <cidr>', 'IPv4 or IPv6 subnet in CIDR format; can be repeated', repeat)
    .option('--range <cidr>', 'allocate addresses from this part of the first subnet only')
    .option('--gateway <address>', 'gateway of the first subnet')
    .option(
      '--reserve <name=address>',
      'reserve an address of the first subnet; can be repeated',
      label,
    )
    .option('--ipv4', 'add an IPv4 subnet from the default pools, unless --subnet gives one')
    .option('--ipv6', 'add an IPv6 subnet from the default pools, unless --subnet gives one')
    .option('--allow-overlap', 'allow subnets that overlap those of other networks')
    .option('--vni <n>', 'VXLAN network identifier (VNI)', count)
    .option('--mtu <bytes>', "MTU of the network's interfaces", count)
    .option('--internal', 'restrict external access to the network')
    .option('--label <name=value>', 'set a label; can be repeated', label)
    .option(
      '--wait <ms>',
      'how long to wait until Docker and Podman on all hosts have the network (default: 10000)',
      milliseconds,
    )
    .examples(
      'skein network create web',
      'skein network create both --ipv4 --ipv6',
      'skein network create db --subnet 10.9.0.0/24 --reserve printer=10.9.0.9',
    )
    .runs(load, 'create');
  network
    .command('list')
    .description('list networks')
    .examples('skein network list --json')
    .lists(load, 'list');
  network
    .command('show <network>')
    .description('show details of a network')
    .examples('skein network show web')
    .runs(load, 'show');
  withNetworkOptions(network.command('update <network>'))
    .description('change a network, also under running containers')
    .option('--mtu <bytes|auto>', 'MTU of its interfaces; auto: the largest that fits', mtuOrAuto)
    .option('--label <name=value>', 'set a label; can be repeated', label)
    .option('--remove-label <name>', 'remove a label; can be repeated', repeat)
    .option('--wait <ms>', 'how long to wait until all hosts have programmed it', milliseconds)
    .yesOption()
    .examples('skein network update web --mtu 1400', 'skein network update web --encrypted')
    .runs(load, 'update');
  network
    .command('delete <network>')
    .aliases(['rm', 'remove'])
    .description('delete a network that has no endpoints')
    .option('--force', 'also delete its endpoints on hosts that are down')
    .option('--end <protections>', 'needed if it has them: policy, encryption, or both', repeat)
    .yesOption()
    .examples('skein network delete web --yes')
    .runs(load, 'remove');
  network
    .command('add-subnet <network> <cidr>')
    .description('add a subnet to an existing network')
    .option('--range <cidr>', 'allocate addresses from this part of the subnet only')
    .option('--gateway <address>', 'gateway of the subnet')
    .option('--reserve <name=address>', 'reserve an address of the subnet; can be repeated', label)
    .examples('skein network add-subnet web 10.10.0.0/24')
    .runs(load, 'addSubnet');
  routes(network);
  network
    .command('addresses <network>')
    .description('show address usage and the holder of each address')
    .examples('skein network addresses web')
    .lists(load, 'addresses');
  network
    .command('exclusions')
    .description('list prefixes that are excluded from allocation')
    .examples('skein network exclusions')
    .lists(load, 'exclusions');
  network
    .command('exclude <cidr>')
    .description('exclude a prefix: new networks cannot use it')
    .option('--reason <text>', 'reason, shown when a network asks for the prefix')
    .examples("skein network exclude 10.9.0.0/16 --reason 'the office'")
    .runs(load, 'exclude');
  network
    .command('include <cidr>')
    .description('remove an exclusion: networks can use the prefix again')
    .examples('skein network include 10.9.0.0/16')
    .runs(load, 'include');
}

function routes(network: SkeinCommand): void {
  const route = network
    .command('route')
    .description('send prefixes through endpoints or egress hosts');
  const load = () => import('./network-route');
  const wait = 'how long to wait until all hosts have programmed it';
  route
    .command('add <network> <prefix>')
    .description("send the containers' traffic to a prefix through an endpoint or egress hosts")
    .option('--via <endpoint>', 'name of an endpoint, or a floating address')
    .option('--via-hosts <hosts>', 'hosts by which the traffic leaves, best first', repeat)
    .option('--from <service>', 'only for this service or name=NAME; can be repeated', repeat)
    .option('--source <address>', 'leave with this address, by the egress host that has it')
    .option(
      '--replace',
      'replace a route with --via-hosts by one for fewer containers, or without its source',
    )
    .option('--wait <ms>', wait, milliseconds)
    .examples(
      'skein network route add web 192.168.7.0/24 --via vpn',
      'skein network route add shop 0.0.0.0/0 --via-hosts h1,h2',
      'skein network route add shop 192.168.7.0/24 --via-hosts nas --from backup',
    )
    .runs(load, 'add');
  route
    .command('list <network>')
    .description('list the routes of a network')
    .examples('skein network route list web')
    .lists(load, 'list');
  route
    .command('delete <network> <prefix>')
    .aliases(['rm', 'remove'])
    .description('delete a route')
    .option('--wait <ms>', wait, milliseconds)
    .examples('skein network route delete web 192.168.7.0/24')
    .runs(load, 'remove');
}
