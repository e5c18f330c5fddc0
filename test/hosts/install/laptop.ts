// This clone as the laptop of booted hosts. Its ssh can kill a command of `skein` in a chosen step.

import { join, resolve } from 'node:path';
import { addressOf, type HostId, type Hosts } from '@skein/application';
import type { Typed } from '../../docs/document-shell';
import { home } from '../../support/skein-command';
import { allowLogins, atTerminal } from '../logins';

/** The kill comes a moment after the step has begun, and before the next one. */
const ssh = `#!/bin/sh
echo "$*" >>"$HOME/commands"; echo $PPID >"$HOME/pid"
case "$*" in *"\${KILL_AT:-no step}"*) (sleep 0.5; kill -KILL $PPID) >/dev/null & esac
/usr/bin/ssh -F "$HOME/config" "$@"; code=$?; wait; exit $code`;

interface CallOptions {
  readonly killAt?: string;
  readonly answers?: Record<string, string>;
  /** Relative to the home folder. */
  readonly cwd?: string;
  readonly env?: Record<string, string>;
}

export class Laptop {
  #folder = '';

  constructor(private readonly hosts: Hosts) {}

  /** Afterwards, ssh knows each of these hosts by its id. */
  async meet(...ids: HostId[]): Promise<void> {
    const { hosts } = this;
    const entries = ids.map((id) => `Host ${id}\nHostName ${addressOf(id)}`).join('\n');
    this.#folder = await hosts.outside(
      `mkdir "$world/laptop"; cd "$world/laptop"; echo "$1" >ssh; chmod +x ssh
       ssh-keygen -q -t ed25519 -N '' -f key
       printf '%s\\n' 'User root' "IdentityFile $PWD/key" "UserKnownHostsFile $PWD/known" \\
         'StrictHostKeyChecking accept-new' 'LogLevel error' "$2" >config; pwd`,
      ssh,
      entries,
    );
    for (const id of ids) await this.trust(id);
  }

  async trust(id: HostId): Promise<void> {
    await allowLogins(this.hosts, id, await this.read('key.pub'));
    await this.hosts.on(id, "sed -i '1i echo Welcome' /home/admin/.bashrc");
  }

  /** Kills the command that has last used ssh. */
  async kill(): Promise<void> {
    await this.hosts.outside('kill -KILL "$1"', await this.read('pid'));
  }

  /** Runs a script in its home folder. */
  shell(script: string, ...values: string[]): Promise<string> {
    return this.hosts.outside(`cd ${this.#folder}\n${script}`, ...values);
  }

  read(file: string): Promise<string> {
    return this.hosts.outside('cat "$1"', join(this.#folder, file));
  }

  skein(args: string, more: CallOptions = {}): Promise<Typed> {
    const folder = this.#folder;
    const variables = {
      HOME: folder,
      TMPDIR: folder,
      XDG_CONFIG_HOME: folder,
      PATH: `${folder}:${process.env['PATH']}`,
      KILL_AT: more.killAt ?? '',
      ...more.env,
    };
    const prefix = [
      'env',
      `--chdir=${resolve(folder, more.cwd ?? '')}`,
      ...Object.entries(variables).map((pair) => pair.join('=')),
    ];
    return atTerminal(this.hosts, prefix, `${join(home, 'skein')} ${args}`, more.answers);
  }
}
