// A user who types commands into the built CLI, and follows what its messages advise.

import { expect } from '@jest/globals';
import { advised } from '@skein/advice';
import type { CommandHost, Run } from '@skein/harness';
import { optionsOff } from '@skein/share';

/** These fields of a network change without an operator. */
const volatile = ['revision', 'endpoints', 'hosts', 'hostsWithoutEndpoints', 'effectiveMtu'];

export class TypingUser {
  constructor(
    private readonly commands: CommandHost,
    private readonly env: Record<string, string> = {},
  ) {}

  /** Returns all that the command prints, whether it fails or not. */
  async sees(line: string): Promise<string> {
    const { stdout, stderr } = await this.#run(line);
    return stdout + stderr;
  }

  /** Like `sees`, but throws if the command fails. */
  async does(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.#run(line);
    if (code !== 0) throw new Error(`'${line}' ended with ${code}: ${stdout}${stderr}`);
    return stdout + stderr;
  }

  async json(line: string) {
    return JSON.parse((await this.#run(`${line} --json`)).stdout);
  }

  async network(name: string) {
    const { networks } = await this.json('network list');
    return networks.find((network: { name: string }) => network.name === name);
  }

  /** Runs the advised command, which must succeed. */
  follows(...advice: Parameters<typeof advised>): Promise<string> {
    return this.does(advised(...advice).replace('skein ', ''));
  }

  /** Like `follows`, and checks that only these fields of the network have changed. */
  async changes(network: string, fields: object, ...advice: Parameters<typeof advised>) {
    const settings = async () => {
      const all = Object.entries(await this.network(network));
      return Object.fromEntries(all.filter(([name]) => !volatile.includes(name)));
    };
    const before = await settings();
    const printed = await this.follows(...advice);
    expect({ ...optionsOff, ...(await settings()) }).toEqual({
      ...optionsOff,
      ...before,
      ...fields,
    });
    return printed;
  }

  /** The user agrees if the command asks for confirmation. */
  async #run(line: string): Promise<Run> {
    const words = line.split(' ').map((word) => word.replace(/^'(.*)'$/, '$1'));
    const run = await this.commands.run(words, this.env);
    if (!run.stderr.includes('Cannot ask for confirmation')) return run;
    return this.commands.run([...words, '--yes'], this.env);
  }
}
