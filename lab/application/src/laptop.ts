// A laptop in the internet. Its user is not root. Of Skein it has only the JavaScript, and none of the native modules that need Linux.

import { join } from 'node:path';
import { demand, soon } from './checks';
import type { Operator } from './step';

const root = '"$world/laptop/root"';
const asUser = `chroot --userspec=nobody:nogroup ${root} env -i PATH=/usr/bin HOME=/home sh -ec "cd; $1"`;

export class Laptop {
  readonly #stops: (() => Promise<void>)[] = [];

  constructor(private readonly operator: Operator) {}

  /** Installs the command, and gives it a context with a token of this name. */
  async start(token: string): Promise<void> {
    const { hosts, sources } = this.operator;
    const script = join(sources.home, 'lab/application/hosts.sh');
    await hosts.outside(
      `"$1" make_disk laptop "$2"; cd ${root}
       mount --bind /dev dev; mount -t proc proc proc; chown nobody home
       from=$world/h1/root/usr/lib/skein
       mkdir usr/lib/skein; cp -a "$from/dist" "$from/docs" "$from/node" "$from/runtime" usr/lib/skein
       cp "$world/h1/root/usr/bin/skein" usr/bin`,
      script,
      await sources.laptopSystem(),
    );
    const login = await this.operator.skein(`context export ${token} --role operator`);
    await this.run(`printf %s '${login}' | skein context add shop`);
  }

  run(script: string): Promise<string> {
    return this.operator.hosts.outside(asUser, script);
  }

  /** The program runs until `stop`. */
  startProgram(script: string): void {
    this.#stops.push(this.operator.hosts.startScript(`exec ${asUser}`, script));
  }

  /** Resolves when it listens. Its output is in the file `forward`, and its process id in `pid`. */
  async forward(command: string): Promise<void> {
    this.startProgram(`echo $$ >pid; exec ${command} >forward 2>&1`);
    await soon(async () => {
      const said = await this.run('cat forward');
      demand(said.includes('forwarding localhost'), `skein forward says: ${said}`);
    });
  }

  /** Starts an SSH server in the network of a host, which accepts the laptop's key for root. */
  async serveSsh(host: string): Promise<void> {
    const { hosts } = this.operator;
    await this.run(
      'ssh-keygen -q -t ed25519 -N \'\' -f key; echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >known',
    );
    await hosts.outside(
      `cd ${root}; mkdir -p run/sshd root/.ssh; cp home/key.pub root/.ssh/authorized_keys`,
    );
    const server = `exec nsenter -t "$(cat "$world/$1/pid")" --net chroot ${root} /usr/sbin/sshd -D`;
    this.#stops.push(hosts.startScript(server, host));
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops.toReversed()) await stop();
    await this.operator.hosts.outside(`umount -Rl ${root}; rm -r "$world/laptop"`);
  }
}
