// Egress hosts on booted hosts. A server outside logs the address of each request, while the hosts
// reboot and lose their power. The outages are printed, and no test judges them.

import { beforeAll, expect, it } from '@jest/globals';
import { addressOf, busyboxArchive, internetAddress } from '@skein/application';
import { joinCommandIn, type HostId } from '@skein/application';
import { describeWherePossible, stopAtFirstFailure } from '../support/where-possible';
import { BootedHosts, lacking, soon, webServer } from './booted-hosts';
import { OutsideServer } from './outside-server';

stopAtFirstFailure();

const ask = (name: string): string => `timeout 1 wget -qO- http://${internetAddress}/${name}`;
/** Its first instruction is a request. */
const client = (name: string, options = ''): string =>
  `docker run -d --restart always --stop-signal KILL --name ${name} --network shop ${options} ` +
  `busybox sh -c 'while :; do ${ask(name)}; sleep 0.1; done'`;
const once = (network: string, options = ''): string =>
  `docker run --rm --network ${network} ${options} busybox wget -qO- http://${internetAddress}/once`;
const [h1, h2, h3] = [addressOf('h1'), addressOf('h2'), addressOf('h3')];

describeWherePossible(lacking, 'egress hosts', () => {
  // h2 has no containers, and boots like an LXC guest.
  const world = new BootedHosts('host', 'debian-13', ['h2']);
  const skein = (command: string): Promise<string> => world.on('h1', `skein ${command} 2>&1`);
  let bank: OutsideServer;

  beforeAll(async () => {
    bank = new OutsideServer(world);
    await world.add('h1', 'h2', 'h3');
    const joining = joinCommandIn(await skein('init'));
    await Promise.all([world.on('h2', joining), world.on('h3', joining)]);
    await skein('network create shop');
  }, 600_000);

  it('carry the first request of a container, also with -p', async () => {
    await skein('network route add shop 0.0.0.0/0 --via-hosts h2,h1');
    await world.on('h1', client('near'));
    await world.on('h3', `${client('far')}; ${client('mapped', '-p 8081:80')}`);
    for (const name of ['near', 'far', 'mapped']) await bank.sees(name, h2);
    expect(bank.addresses).toEqual([h2]);
    expect(await skein(`explain shop far ${internetAddress}`)).toContain('egress host h2');
  });

  it('leave the replies of published ports and of -p alone', async () => {
    await world.on('h3', `docker run -d --name web --network shop -p 8080:80 ${webServer('web')}`);
    await skein('service publish shop web 8082:80');
    for (const target of [`${h3}:8080`, `${h1}:8082`, `${h2}:8082`, `${h3}:8082`])
      expect(await soon(() => world.hosts.outside(`timeout 3 busybox wget -qO- ${target}`))).toBe(
        'web',
      );
    await skein('service unpublish shop web 8082');
    await world.on('h3', 'docker rm -f web');
  });

  const losses = {
    reboot: (host: HostId) => world.hosts.shutDown(host),
    'power cut': (host: HostId) => world.hosts.cutPower(host),
  };

  it.each(Object.entries(losses))(
    'are all that the server sees in a %s of each host',
    async (loss, lose) => {
      for (const host of ['h2', 'h1', 'h3'] as const) {
        const watched = host === 'h3' ? 'near' : 'far';
        await bank.timing(`${loss} of ${host}`, watched, async () => {
          await lose(host);
          await bank.sees(watched, host === 'h2' ? h1 : h2);
          await world.hosts.boot(host);
          for (const name of ['near', 'far', 'mapped']) await bank.sees(name, h2);
        });
        await soon(async () => expect(await skein('host list')).not.toMatch(/down|off/));
      }
      expect(bank.addresses).toEqual([h1, h2]);
    },
    900_000,
  );

  it('move and return without a manager', async () => {
    await world.on('h1', "systemctl stop 'skein@*'");
    await bank.timing('power cut of h2 without a manager', 'far', async () => {
      await world.hosts.cutPower('h2');
      await bank.sees('far', h1);
    });
    await world.cutAndBoot('h3');
    for (const name of ['far', 'mapped']) await bank.sees(name, h1);
    await world.hosts.boot('h2');
    await bank.sees('far', h2);
    expect(bank.addresses).toEqual([h1, h2]);
    await world.on('h1', 'systemctl start skein.target');
    await soon(async () => expect(await skein('host list')).not.toMatch(/down|off/));
  }, 600_000);

  it('hold with a dead agent and a flushed firewall', async () => {
    await world.on('h3', 'systemctl stop skein-agent; nft flush ruleset');
    for (const name of ['far', 'mapped']) await bank.sees(name, h2);
    await world.on('h3', 'systemctl start skein-agent; systemctl restart docker');
    for (const name of ['far', 'mapped']) await bank.sees(name, h2);
    expect(bank.addresses).toEqual([h1, h2]);
  });

  it('refuse connections while none has the source, and say so', async () => {
    const source = '192.0.2.100';
    await skein(`network route add shop 0.0.0.0/0 --via-hosts h2,h1 --source ${source}`);
    await soon(async () => expect(await skein('problem list')).toContain('reaches no egress host'));
    expect(await world.refused('h3', once('shop'))).toContain('refused');
    expect(await world.refused('h1', `skein explain shop far ${internetAddress}`)).toContain(
      source,
    );
    await world.on('h1', `ip address add ${source}/32 dev eth0`);
    await bank.sees('far', source);
    await soon(async () => expect(await skein('problem list')).not.toContain('egress'));
    expect(bank.addresses).toEqual([h1, source, h2]);
  });

  it('name a rule of the host that routes the source, and work with the rules of the guide', async () => {
    const source = '192.0.2.100';
    await world.on(
      'h1',
      `ip route add default via ${internetAddress} dev eth0 onlink table 100
       ip rule add from ${source} lookup 100 pref 10001`,
    );
    await soon(async () => expect(await skein('problem list')).toContain('A second uplink'));
    const { vni } = JSON.parse(await skein('network show shop --json')) as { vni: number };
    await world.on(
      'h1',
      `ip rule add to 240.0.0.0/5 lookup main pref 83 protocol kernel
       ip rule add from 246.0.0.0/7 iif skup${vni} lookup 100 pref 84 protocol kernel`,
    );
    await soon(async () => expect(await skein('problem list')).not.toContain('egress'));
    await bank.sees('far', source);
    const reply = `ip route get 198.51.100.7 from 240.0.0.5 iif skup${vni} || true`;
    expect(await world.on('h1', reply)).not.toContain('table 100');
    await world.on('h1', 'ip rule delete pref 84');
  });

  it('carry what a rule by domain name allows, and count it once', async () => {
    const address = '198.18.0.1';
    await world.hosts.outside(`ip address add ${address}/32 dev br0`);
    world.hosts.serveNames(internetAddress, `bank.test=${address}`);
    await skein('network create strict --policy deny --flows');
    await skein('policy allow strict --from any --to domain=bank.test --port 80');
    await skein('network route add strict 0.0.0.0/0 --via-hosts h2');
    await world.on('h3', 'docker run -d --name payer --network strict --init busybox sleep 1d');
    const fetch = (target: string): string => `docker exec payer wget -qO- http://${target}/payer`;
    expect(await world.refused('h3', fetch(address))).toContain('refused');
    expect(await world.on('h3', fetch('bank.test'))).toBe(h2);
    await soon(async () =>
      expect(await skein('flows strict')).toMatch(/bank\.test.* 1 .*allowed by .*, via h2/),
    );
    expect(await skein('flows strict')).not.toContain('no answer');
    await world.on('h3', 'docker rm -f payer');
    await soon(() => skein('network delete strict --yes --end policy,encryption'));
  });

  it('carry an encrypted network, and only the named service from its first request', async () => {
    await skein('network create safe --encrypted --mtu 1200');
    await skein(`network route add safe ${internetAddress} --via-hosts h2 --from backup`);
    expect(await world.on('h3', once('safe', '--name backup'))).toBe(h2);
    expect(await world.on('h3', once('safe', '--name other'))).toBe(h3);
    expect(await world.on('h3', once('safe', '--network-alias backup -p 8083:80'))).toBe(h2);
    await world.on('h3', `${busyboxArchive} | podman import -q - busybox`);
    const labels = '-l com.docker.compose.service=backup -l com.docker.compose.project=jobs';
    expect(await world.on('h3', once('safe', labels).replace('docker', 'podman'))).toBe(h2);
  });

  it('name a container that leaves through a bridge', async () => {
    await skein('network route add shop 0.0.0.0/0 --via-hosts h2,h1 --replace');
    await world.on('h3', 'docker network create plain; docker network connect plain far');
    await soon(async () =>
      expect(await skein('problem list')).toMatch(/far on h3 can reach 0.0.0.0\/0 without/),
    );
  });
});

describeWherePossible(lacking, 'an egress host behind NAT', () => {
  const world = new BootedHosts('host', 'debian-13', [], true);

  it('serves a host behind another NAT, also with large packets', async () => {
    new OutsideServer(world);
    await world.add('h1', 'h2', 'h3');
    const joining = joinCommandIn(await world.on('h1', `skein init --public-address ${h1}`));
    await Promise.all([world.on('h2', joining), world.on('h3', joining)]);
    for (const [network, option] of Object.entries({
      safe: '--encrypted',
      clear: '--no-encrypted',
    })) {
      await world.on(
        'h1',
        `skein network create ${network} ${option}
         skein network route add ${network} 0.0.0.0/0 --via-hosts h2`,
      );
      const large = `${once(network)} --post-data $(head -c 50000 /dev/zero | tr '\\0' x)`;
      expect(await soon(() => world.on('h3', large))).toBe(h2);
    }
  }, 600_000);
});
