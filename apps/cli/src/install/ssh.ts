// Runs scripts as root on another machine, through the system's ssh with the user's configuration.
// Secrets travel on standard input, so no list of processes shows them.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { shellCommand, tryOr } from '@skein/basics';
import { SkeinError, type ErrorBody } from '@skein/errors';
import { stderr } from '@skein/machine';
import { invalidField } from '../framework/invalid-field';
import { canAsk } from '../framework/session';

const settings = ['ConnectTimeout=15', 'ServerAliveInterval=15', 'Compression=yes'];
/** The user's settings for these are meant for a login shell. */
const overrides = ['RequestTTY=no', 'RemoteCommand=none', 'ClearAllForwardings=yes'];
/** A login shell may greet before this line. */
const firstLine = 'skein-output';
/**
 * The lock makes a script wait for one that an interrupted run has left. Without root's contexts,
 * `skein` uses the cluster of its own machine.
 */
const prelude = `set -e; echo ${firstLine}; cd /; exec 9</root; flock 9
  export PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin LC_ALL=C XDG_CONFIG_HOME=/nonexistent`;
const sshFailed = 255;
const maxErrorLines = 12;

/** The login shell may be fish or tcsh, which quote these characters in other ways than sh does. */
function inAnyShell(script: string): string {
  const octal = (sign: string): string => `\\0${sign.charCodeAt(0).toString(8).padStart(3, '0')}`;
  return `sh -c 'eval "$(printf %b "$1")"' sh '${script.replaceAll(/[\\'!\n]/g, octal)}'`;
}

/** Returns the destination as ssh takes it, which has a port only in a URL. */
export function destinationOf(typed: string): string {
  if (!/^[^\s-]\S*$/.test(typed))
    throw invalidField('hosts', `expected USER@HOST or a name that ssh knows, not '${typed}'`);
  return /^([^:]+|[^:]*\[.*\]):\d+$/.test(typed) ? `ssh://${typed}` : typed;
}

export class Ssh {
  readonly #args: readonly string[];
  #sudo = '';
  #passwordLine = '';
  #hangUp = (): void => undefined;

  /** `socket` is a path for the connection that all scripts share. */
  constructor(
    readonly destination: string,
    socket: string,
  ) {
    const options = [...settings, ...overrides, 'ControlPersist=no', `ControlPath=${socket}`];
    this.#args = options.flatMap((option) => ['-o', option]);
  }

  /** Logs in, and finds the way to root. Returns the address and port at which sshd has answered. */
  async connect(): Promise<{ address: string; port: string }> {
    // The connection ends with its input, so also when this process is killed.
    const shared = this.#start('ControlMaster=yes', 'echo connected; exec cat');
    this.#hangUp = () => shared.stdin.end();
    const errors = text(shared.stderr);
    const ended = once(shared, 'close').then(async () => this.#failure(sshFailed, await errors));
    const failure = await Promise.race([ended, once(shared.stdout, 'data').then(() => undefined)]);
    if (failure !== undefined) throw failure;
    const login = await this.#execute(`echo ${firstLine}; echo $(id -u) $SSH_CONNECTION`);
    const [user, , , address = '', port = ''] = login.split(' ');
    if (user !== '0') await this.#useSudo();
    return { address, port };
  }

  close(): void {
    this.#hangUp();
  }

  /** Returns the output of a shell script. Throws if it fails. */
  run(script: string, input: string | Readable = ''): Promise<string> {
    return this.#execute(`${prelude}\n${script}`, input);
  }

  async skein<Result>(words: readonly string[], input?: string): Promise<Result> {
    return JSON.parse(await this.run(shellCommand`skein ${words} --json`, input)) as Result;
  }

  async #useSudo(): Promise<void> {
    // With -k, sudo asks each time or never. So a password cannot reach a script.
    this.#sudo = 'sudo -k -n';
    const refusal = await this.run('true').then(() => undefined, SkeinError.from);
    if (refusal === undefined) return;
    if (!refusal.message.includes('password is required') || !canAsk()) {
      const hint =
        'Log in as root, or as a user who has sudo without `requiretty`. For a password, run this in a terminal.';
      throw new SkeinError('forbidden', refusal.message, { hint });
    }
    this.#passwordLine = `${await stderr.askSecret(`Password for sudo on ${this.destination}: `)}\n`;
    this.#sudo = "sudo -k -S -p ''";
    await this.run('true').catch((cause: unknown) => {
      const message = `sudo on ${this.destination} has refused the password, or this user`;
      const hint = 'Nothing was changed. Run the command again.';
      throw new SkeinError('forbidden', message, { cause, hint });
    });
  }

  async #execute(script: string, input: string | Readable = ''): Promise<string> {
    const command = `env LC_ALL=C ${this.#sudo} ${inAnyShell(script)}`;
    const ssh = this.#start('ControlMaster=no', command);
    // A script that fails does not read all its input.
    ssh.stdin.on('error', () => undefined).write(this.#passwordLine);
    (typeof input === 'string' ? Readable.from([input]) : input).pipe(ssh.stdin);
    const [output, errors, [code]] = await Promise.all([
      text(ssh.stdout),
      text(ssh.stderr),
      once(ssh, 'close'),
    ]);
    const own = output.split(`${firstLine}\n`)[1] ?? '';
    if (code !== 0) throw this.#failure(code, errors.trim() || own);
    return own.trim();
  }

  #start(role: string, command: string) {
    return spawn('ssh', [...this.#args, '-o', role, '--', this.destination, command]);
  }

  #failure(code: number, errors: string): SkeinError {
    const { destination } = this;
    const ofSkein = tryOr(() => JSON.parse(errors.slice(errors.indexOf('{'))).error, undefined);
    if (ofSkein !== undefined) {
      const { code: own, message, facts } = ofSkein as ErrorBody;
      return new SkeinError(own, `${destination}: ${message}`, { facts });
    }
    const reason = errors.trim().split(/\r?\n/).slice(-maxErrorLines).join('\n  ');
    const [message, hint] =
      code === sshFailed
        ? [
            `No connection to ${destination}`,
            shellCommand`Check that \`ssh ${destination}\` works.`,
          ]
        : [`A command has failed on ${destination}`, 'Remove the cause, and run this again.'];
    return new SkeinError('unavailable', `${message}: ${reason}`, { hint });
  }
}
