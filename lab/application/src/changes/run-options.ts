// The network options of `docker run` and `podman run`. Each works as on the runtime's own bridge, or Skein says why not.

import { demand, soon } from '../checks';
import { serve, type Runtime } from './projects';
import { Side, type Machines } from './side';

interface RunOption {
  readonly option: string;
  /** Default: both. */
  readonly runtime?: Runtime;
  /** Succeeds on the host if the option works. `own` runs a command in the container, and `get` fetches a page. */
  readonly check?: string;
  /** Where another container finds it because of the option. */
  readonly foundAt?: string;
  /** The start fails with this. */
  readonly refusal?: RegExp;
  /** The runtimes that do not tell Skein of it before the start. `skein doctor` names it then. */
  readonly ignoredBy?: Runtime;
}

/** It knows `special.test`. */
export const otherNameServer = '192.0.2.253';
const hostServer = 'busybox httpd -f -p 8999 -h /etc & trap "kill $!" EXIT';

const options: readonly RunOption[] = [
  { option: '--network-alias other', foundAt: 'other' },
  { option: '--ip 10.95.0.77', foundAt: '10.95.0.77' },
  { option: '--ip6 fd00:95::77', foundAt: '[fd00:95::77]' },
  { option: '--mac-address 02:00:00:00:95:77', check: 'own ip link | grep 02:00:00:00:95:77' },
  { option: '--hostname ledger', foundAt: 'ledger' },
  {
    option: '--domainname corp.test',
    runtime: 'docker',
    check: 'own grep corp.test /proc/sys/kernel/domainname',
  },
  { option: '--link peer:partner', runtime: 'docker', check: 'own wget -qO- http://partner/id' },
  {
    option: '--link-local-ip 169.254.7.7',
    runtime: 'docker',
    ignoredBy: 'docker',
    check: 'own ip address | grep 169.254.7.7',
  },
  {
    option: `--dns ${otherNameServer}`,
    check: 'own nslookup -type=a special.test',
  },
  { option: '--dns-search corp.test', check: 'own grep corp.test /etc/resolv.conf' },
  { option: '--dns-option ndots:3', check: 'own grep ndots:3 /etc/resolv.conf' },
  { option: '--add-host far:192.0.2.254', check: 'own wget -qO- http://far/' },
  {
    option: '--add-host near:host-gateway',
    check: `${hostServer}; own wget -qO- http://near:8999/passwd`,
  },
  { option: '--no-hosts', runtime: 'podman' },
  { option: '-p 8085:80', check: 'get $address:8085; get 127.0.0.1:8085' },
  {
    option: '-p 127.0.0.1:8086:80',
    check: 'get 127.0.0.1:8086; if get $address:8086; then false; fi',
  },
  { option: '-p 8087-8088:79-80', check: 'get $address:8088' },
  { option: '--expose 80 -P', check: `get $address:$($runtime port tried 80 | sed 's/.*://;q')` },
  {
    option: '--sysctl net.ipv4.ip_default_ttl=77',
    check: 'own grep 77 /proc/sys/net/ipv4/ip_default_ttl',
  },
  {
    option: '--network name=tried,driver-opt=speed=1',
    runtime: 'docker',
    refusal: /unsupported option --driver-opt speed/,
  },
  {
    option: '--network tried:interface_name=net7',
    runtime: 'podman',
    check: 'own ip link show net7',
  },
  { option: '--network tried:alias=other,ip=10.95.0.78', runtime: 'podman', foundAt: 'other' },
  {
    option: '--network tried:host_interface_name=veth7',
    runtime: 'podman',
    refusal: /host_interface_name is not supported/,
  },
];

/** Returns the problems. */
export async function tryOptions(
  machines: Machines,
  runtime: Runtime,
  say: (line: string) => void,
): Promise<string[]> {
  const sides = [new Side(machines, runtime, false), new Side(machines, runtime, true)];
  const problems: string[] = [];
  await Promise.all(
    sides.map(async (side) => {
      await side.createNetwork('tried', '--subnet 10.95.0.0/24 --subnet fd00:95::/64');
      await side.on('h1', runCommand(side, 'peer', ''));
    }),
  );
  for (const each of options.filter((option) => (option.runtime ?? runtime) === runtime)) {
    const outcomes = await Promise.all(
      sides.map((side) =>
        tryOption(side, each).catch((thrown: unknown) => {
          problems.push(
            `${each.option} ${side.isSkein ? 'in Skein' : 'on the bridge'}: ${String(thrown)}`,
          );
          return 'fails';
        }),
      ),
    );
    say(`${each.option}: ${outcomes[1]}`);
  }
  await Promise.all(sides.map((side) => side.on('h1', `${runtime} rm -f peer`)));
  await Promise.all(
    sides.map((side) =>
      side.isSkein ? side.deleteNetworks((name) => name === 'tried') : side.removeAll('tried'),
    ),
  );
  return problems;
}

function runCommand({ runtime, machines }: Side, name: string, option: string): string {
  const network = option.startsWith('--network ') ? '' : '--network tried';
  return `${runtime} run -d --name ${name} --stop-signal KILL ${network} ${option} ${machines.image} sh -c '${serve(name)}'`;
}

async function tryOption(
  side: Side,
  { option, check = 'true', foundAt = 'tried', refusal, ignoredBy }: RunOption,
): Promise<string> {
  const { runtime, isSkein, machines } = side;
  const helpers = `runtime=${runtime} address=192.0.2.${side.hostOf('h2').slice(1)}
    own() { $runtime exec tried timeout 3 "$@"; }; get() { timeout 2 busybox wget -qO- "http://$1/id"; }`;
  try {
    const error = await side
      .on('h2', runCommand(side, 'tried', option))
      .then(() => undefined, String);
    if (isSkein && refusal !== undefined) {
      demand(refusal.test(error ?? ''), `expected a refusal, found: ${error}`);
      return 'refused with a reason';
    }
    demand(error === undefined, String(error));
    const isIgnored = isSkein && ignoredBy === runtime;
    await soon(async () => {
      await side.on(
        'h2',
        `${helpers}; own wget -qO- http://peer/id; ${isIgnored ? 'true' : check}`,
      );
      await side.on(
        'h1',
        `${runtime} exec peer timeout 3 wget -qO- 'http://${foundAt}/id' | grep ^tried`,
      );
      if (!isIgnored) return;
      const findings = await machines.skein('doctor').catch(String);
      demand(
        findings.includes(`The option ${option.split(' ')[0]} of tried`),
        'doctor does not name it',
      );
    }, 10_000);
    return isIgnored ? 'named by doctor' : 'works';
  } finally {
    await side.on('h2', `${runtime} rm -f tried`);
  }
}
