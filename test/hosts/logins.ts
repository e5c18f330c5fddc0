// SSH between a laptop and booted hosts, and a terminal at which somebody answers questions.

import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import type { HostId, Hosts } from '@skein/application';
import type { Typed } from '../docs/document-shell';

export const sudoPassword = "it's $ecret";

/** Root and the user `admin` accept the key. `admin` has sudo with a password. */
export async function allowLogins(hosts: Hosts, host: HostId, publicKey: string): Promise<void> {
  await hosts.on(
    host,
    `useradd -m -s /bin/bash -G sudo admin; chpasswd <<'END'\nadmin:${sudoPassword}\nEND
     for user in root admin; do
       su $user -c 'mkdir -p ~/.ssh; echo ${publicKey} >~/.ssh/authorized_keys'
     done
     systemctl start ssh docker`,
  );
}

/** Runs a shell line on a terminal. `prefix` leads to its machine. A question gets its answer. */
export async function atTerminal(
  hosts: Hosts,
  prefix: readonly string[],
  line: string,
  answers: Readonly<Record<string, string>> = { 'Password for sudo': sudoPassword, 'y/N': 'y' },
): Promise<Typed> {
  const terminal = hosts.startOutside([
    ...prefix,
    'script',
    '-qec',
    `stty cols 200; ${line}`,
    '/dev/null',
  ]);
  let shown = '';
  terminal.stdout.on('data', (chunk: Buffer) => {
    shown += String(chunk);
    for (const [question, answer] of Object.entries(answers))
      if (String(chunk).includes(question)) terminal.stdin.write(`${answer}\r`);
  });
  const [code] = await once(terminal, 'close');
  // A spinner clears its line.
  const lines = shown.split('\n').map((text) => text.split('\r\x1b[K').at(-1));
  return { code, said: stripVTControlCharacters(lines.join('\n')).replaceAll('\r', '') };
}
