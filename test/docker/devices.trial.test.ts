// A laptop behind NAT enters a network of two booted hosts, with Debian's wg-quick and resolver.
//
//   h3, the laptop ── NAT ══ WireGuard ══► h1, the manager ──► h2, with a page and a database

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import {
  addressOf,
  addSmallHost,
  Hosts,
  internetAddress,
  joinCommandIn,
  lackingForHosts,
  system,
  withPackage,
} from '@skein/application';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const { signal } = new AbortController();
const lacking = (await lackingForHosts([], signal)).map((need) => `needs ${need}`).join(', ');
const options = { home, signal, step: () => undefined, detail: () => undefined };

/** The page names its release and its client. The database borrows the programs of its host. */
const deploy = (release: string): string => `
  docker run -d --name web-${release} --network shop --network-alias web --restart always --stop-signal KILL \
    busybox sh -c 'mkdir cgi-bin; printf "#!/bin/sh\\necho; echo ${release} \\$REMOTE_ADDR" >cgi-bin/index.cgi
      chmod +x cgi-bin/index.cgi; exec httpd -f'
  docker run -d --name db-${release} --network shop --network-alias db --restart always --stop-signal KILL \
    -v /usr:/usr:ro -v /usr/lib:/lib:ro -v /usr/lib64:/lib64:ro busybox redis-server --protected-mode no`;

const addressesIn = (file: string): string[] =>
  /^Address = (.*)\/32, (.*)\/128$/m.exec(file)?.slice(1) ?? [];

const managerUnits = `$(systemctl list-units --plain --no-legend 'skein@*' | cut -d ' ' -f 1 | grep -v agent)`;

describeWherePossible(lacking || null, 'a laptop behind NAT', () => {
  let hosts: Hosts;
  let addresses: string[];
  const onLaptop = (script: string): Promise<string> => hosts.on('h3', script);
  const soon = (check: () => Promise<unknown>) => eventually(check, 60_000);

  async function expectShop(release: string): Promise<void> {
    const [ipv4 = '', ipv6 = ''] = addresses;
    for (const name of ['web', 'web.shop', 'cart.apps.example.com']) {
      expect(await onLaptop(`curl -4sSm 5 ${name}`)).toBe(`${release} [::ffff:${ipv4}]`);
      expect(await onLaptop(`curl -6sSm 5 ${name}`)).toBe(`${release} [${ipv6}]`);
    }
    for (const family of ['-4', '-6'])
      expect(await onLaptop(`timeout 5 redis-cli ${family} -h db ping`)).toBe('PONG');
    expect(await onLaptop('curl -sSm 5 www.example.org')).toBe(addressOf('h3'));
  }

  beforeAll(async () => {
    const hostSystem = await system('host', 'debian-13', options);
    const laptopSystem = await system('roaming', 'debian-13', options);
    hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
    await hosts.start();
    hosts.serveOutside();
    hosts.serveNames(internetAddress, `www.example.org=${internetAddress}`);
    await withPackage(options, (debianPackage) =>
      Promise.all((['h1', 'h2'] as const).map((host) => addSmallHost(hosts, host, debianPackage))),
    );
    await hosts.outside(
      'cp -an "$1/usr/bin/"redis-* "$world/h2/root/usr/bin"; cp -an "$1/usr/lib/"*-linux-gnu "$world/h2/root/usr/lib"',
      laptopSystem,
    );
    await hosts.on('h2', joinCommandIn(await hosts.on('h1', 'skein init')));
    await hosts.on(
      'h1',
      `skein network create shop --subnet 10.80.0.0/24 --subnet fd80::/64 --policy deny
       skein policy allow shop --from 'device=*,label:team=dev' --to web --port 80
       skein policy allow shop --from device=laptop --to db --port 6379
       skein record add shop '*.apps.example.com' web`,
    );
    await soon(() => hosts.on('h2', 'docker network inspect shop'));
    await hosts.on('h2', deploy('1'));

    await hosts.site('add_site', 'h3', addressOf('h3'));
    await hosts.outside(
      '"$1" boot h3 "$2" 192.168.1.3 192.168.1.1 lan-h3',
      hosts.file('hosts.sh'),
      laptopSystem,
    );
    await onLaptop(
      `ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
       systemctl start dbus systemd-resolved; resolvectl dns eth0 ${internetAddress}`,
    );
  }, 1_800_000);
  afterAll(() => hosts?.stop());

  it('reaches a page and a database on another host by name, over IPv4 and IPv6', async () => {
    const file = await hosts.on('h1', 'skein device add shop laptop --label team=dev --ttl 90d');
    addresses = addressesIn(file);
    await onLaptop(
      `umask 077; echo '${file}' >/etc/wireguard/shop.conf; systemctl start wg-quick@shop`,
    );
    await soon(() => expectShop('1'));
    const listed: unknown = JSON.parse(await hosts.on('h1', 'skein device list shop --json'));
    const from = expect.stringContaining(`${addressOf('h3')}:`);
    expect(listed).toMatchObject({ devices: [{ host: 'h1', state: 'connected', from }] });
    await soon(() => hosts.on('h1', 'skein doctor'));
  });

  it("keeps its other names without its host, with the guide's line for systemd-resolved", async () => {
    const guide = readFileSync(join(home, 'docs/guides/devices.md'), 'utf8');
    await onLaptop(
      `cd /etc/wireguard; sed -i "/^DNS/a ${/^PostUp.*/m.exec(guide)?.[0]}" shop.conf
       systemctl restart wg-quick@shop`,
    );
    await soon(() => expectShop('1'));
    await onLaptop('ip route add blackhole 10.80.0.1; resolvectl flush-caches');
    expect(await onLaptop('curl -sSm 5 www.example.org')).toBe(addressOf('h3'));
    await onLaptop('ip route del blackhole 10.80.0.1');
  });

  it('follows a redeploy', async () => {
    await hosts.on('h2', `${deploy('2')}; docker rm -f web-1 db-1`);
    await soon(() => expectShop('2'));
    const shown = JSON.parse(await hosts.on('h1', 'skein host show h1 --json'));
    expect(shown).toMatchObject({ repairs: 0 });
  });

  it('stays in while there is no manager', async () => {
    await hosts.on(
      'h1',
      `units=${managerUnits}; systemctl mask --now $units; echo $units >/root/units`,
    );
    expect((await hosts.try('h1', 'timeout 5 skein device list')).code).not.toBe(0);
    await expectShop('2');
  });

  it('comes back by itself after its host has lost power, still without a manager', async () => {
    await hosts.cutPower('h1');
    await hosts.boot('h1');
    await soon(() => expectShop('2'));
    expect((await hosts.try('h1', 'systemctl is-active $(cat /root/units)')).code).not.toBe(0);
  });

  it('is out when its removal is answered, and stays out through a restore and a boot', async () => {
    await hosts.on('h1', 'systemctl unmask $(cat /root/units); systemctl start $(cat /root/units)');
    await soon(() => hosts.on('h1', 'skein device list | grep connected && skein doctor'));
    const [page] = (await onLaptop('getent ahostsv4 web')).split(' ');
    const fetch = `curl -sm 3 ${page}`;
    await onLaptop(fetch);
    await hosts.on('h1', 'skein cluster backup /root/backup; skein device remove shop laptop');
    expect((await hosts.try('h3', fetch)).code).toBe(28);

    await hosts.on('h1', 'skein cluster restore /root/backup --yes');
    await soon(async () =>
      expect(await hosts.on('h1', 'skein device list 2>&1')).toContain('no devices'),
    );
    await hosts.cutPower('h1');
    await hosts.boot('h1');
    await soon(() => hosts.on('h1', 'skein host list | grep "^h1 .* up"'));
    await onLaptop('systemctl restart wg-quick@shop');
    expect((await hosts.try('h3', fetch)).code).toBe(28);
  });

  it('enters at a worker too, which leaves the cluster without a trace of it', async () => {
    const file = await hosts.on('h1', 'skein device add shop laptop --label team=dev --host h2');
    addresses = addressesIn(file);
    await onLaptop(`echo '${file}' >/etc/wireguard/shop.conf; systemctl restart wg-quick@shop`);
    await soon(() => expectShop('2'));
    const refused = await hosts.try('h2', 'docker rm -f web-2 db-2; skein leave --yes');
    expect(refused.stderr).toContain('still has 1 endpoint');
    await hosts.on('h2', 'skein leave --yes --force');
    expect(await hosts.on('h2', 'pgrep -x wireguard-go || ss -Hlun sport 51840')).toBe('');
    await soon(() => hosts.on('h1', 'skein host remove h2 --yes'));
    expect(await hosts.on('h1', 'skein device list 2>&1')).toContain('no devices');
  });
});
