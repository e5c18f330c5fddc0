// Commands for devices: laptops, phones and machines of CI that enter a network by WireGuard.

import { count, label, milliseconds } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

const waitHelp = 'how long to wait for the hosts (default 10000)';

export function registerDeviceCommands(program: SkeinCommand): void {
  const device = program
    .command('device')
    .description('let laptops, phones and CI into a network, by WireGuard');
  const load = () => import('./device');
  device
    .command('add <network> <name>')
    .description('add a device, and print its file for wg-quick or the WireGuard app')
    .option('--label <name=value>', 'a label for rules; can be repeated', label)
    .option('--ttl <duration>', 'how long it may enter, such as 1h or 90d, or never (the default)')
    .option(
      '--host <host>',
      "the host through which it enters (default: that of the network's other devices, or a manager)",
    )
    .option('--port <port>', "the UDP port on that host, for the network's first device", count)
    .option(
      '--endpoint <address>',
      "the name or address at which the device reaches that host, with :PORT if a router changes it (default: the host's address)",
    )
    .option(
      '--public-key <key>',
      "use the device's own key; with the key of an existing device, change its --ttl or its labels",
    )
    .option('--qr', "print the file as a QR code, for a phone's camera")
    .option('--wait <ms>', waitHelp, milliseconds)
    .examples(
      'skein device add shop laptop --label team=dev --ttl 90d > shop.conf',
      'skein device add shop phone --endpoint vpn.example.com --qr',
    )
    .runs(load, 'add');
  device
    .command('list [network]')
    .description('list the devices of one network or of all, with their last handshakes')
    .examples('skein device list shop')
    .lists(load, 'list');
  device
    .command('remove <network> <name>')
    .aliases(['rm', 'delete'])
    .description('remove a device, and cut its connections')
    .option('--wait <ms>', waitHelp, milliseconds)
    .examples('skein device remove shop laptop')
    .runs(load, 'remove');
}
