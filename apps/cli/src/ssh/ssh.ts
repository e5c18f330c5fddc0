// Runs scripts as root on another machine, through the system's ssh with the user's configuration.
// Secrets travel on standard input, so no list of processes shows them.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Readable, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Mutex, shellCommand, tryOr } from '@skein/basics';
import { SkeinError, type ErrorBody } from '@skein/errors';
import { readText, replaceFile, stderr, supervisorSocket } from '@skein/machine';
import { invalidField } from '../framework/invalid-field';
import { canAsk } from '../framework/session';

const settings = ['ConnectTimeout=15', 'ServerAliveInterval=15', 'Compression=yes'];
/** The user's settings for these are meant for a login shell. */
const overrides = ['RemoteCommand=none', 'ClearAllForwardings=yes'];
/** A login shell may greet before this line. */
const firstLine = 'skein-output';
/**
 * Without root's contexts, `skein` uses the cluster of its own machine. `beside_skein` runs a
 * program where Skein's files are, which is its container on a host without a package.
 */
const environment = `set -e; cd /
  export PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin LC_ALL=C XDG_CONFIG_HOME=/nonexistent
  beside_skein() { "$@"; }
  if [ -S ${supervisorSocket} ] && ! command -v skein >/dev/null; then
    beside_skein() { docker exec -i -e HTTPS_PROXY -e https_proxy skein "$@"; }
    skein() { beside_skein skein "$@"; }
  fi`;
/** `BatchMode` would also hide a security key's request for a touch. */
const withoutQuestions = ['NumberOfPasswordPrompts=0', 'StrictHostKeyChecking=yes'];
const sshFailed = 255;
const maxErrorLines = 12;
/** The terminal takes one question at a time. */
const questions = new Mutex();

/** A tag for scripts. Each value is one word, and a list gives one word for each of its items. */
export function script(
  parts: TemplateStringsArray,
  ...values: readonly (string | readonly string[])[]
): string {
  const word = (given: string): string => `'${given.replaceAll("'", `'\\''`)}'`;
  return String.raw(parts, ...values.map((value) => [value].flat().map(word).join(' ')));
}

/** A script has ended with an error. `output` is the end of what it has printed. */
export class ScriptFailure extends SkeinError {
  constructor(
    destination: string,
    readonly output: string,
  ) {
    const hint = 'Remove the cause, and run this again.';
    super('unavailable', `A command has failed on ${destination}: ${output}`, { hint });
  }
}

/** A script that runs. */
export interface Running {
  readonly input: Writable;
  readonly output: AsyncIterable<Buffer>;
  readonly errors: Readable;
  readonly exitCode: Promise<number>;
}

async function* afterGreeting(output: Readable): AsyncGenerator<Buffer> {
  let greeting: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of output as AsyncIterable<Buffer>) {
    if (greeting === undefined) {
      yield chunk;
      continue;
    }
    greeting = Buffer.concat([greeting, chunk]);
    const at: number = greeting.indexOf(`${firstLine}\n`);
    if (at < 0) continue;
    const own = greeting.subarray(at + firstLine.length + 1);
    greeting = undefined;
    yield own;
  }
}

const exitCodeOf = async (ssh: ChildProcess): Promise<number> =>
  ((await once(ssh, 'close'))[0] as number | null) ?? sshFailed;

/** The login shell may be fish or tcsh, which quote these characters in other ways than sh does. */
function inAnyShell(lines: string): string {
  const octal = (sign: string): string => `\\0${sign.charCodeAt(0).toString(8).padStart(3, '0')}`;
  return `sh -c 'eval "$(printf %b "$1")"' sh '${lines.replaceAll(/[\\'!\n]/g, octal)}'`;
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
    private readonly socket: string,
  ) {
    const options = [...settings, ...overrides, 'ControlPersist=no', `ControlPath=${socket}`];
    this.#args = options.flatMap((option) => ['-o', option]);
  }

  /**
   * Logs in, and finds the way to root. Returns the address and port at which sshd has answered.
   * Several may connect at once: one that needs an answer of the user waits for the terminal.
   */
  async connect(): Promise<{ address: string; port: string }> {
    await this.#logIn(withoutQuestions).catch(() => questions.pass(() => this.#logIn([])));
    const login = await this.runAtOnce('echo $(id -u) $SSH_CONNECTION');
    const [user, , , address = '', port = ''] = login.split(' ');
    if (user !== '0') await this.#useSudo();
    return { address, port };
  }

  close(): void {
    this.#hangUp();
  }

  /** Like `runAtOnce`, but first waits for a script that an interrupted run has left. */
  run(lines: string, input?: string | Readable): Promise<string> {
    return this.runAtOnce(`exec 9</root; flock 9\n${lines}`, input);
  }

  /** Returns the output of a shell script. Throws if it fails. */
  async runAtOnce(lines: string, input: string | Readable = ''): Promise<string> {
    const running = this.start(lines);
    const source = typeof input === 'string' ? Readable.from([input]) : input;
    const unreadable = new Promise<never>((_, reject) => source.on('error', reject));
    source.on('error', () => running.input.end()).pipe(running.input);
    const ended = Promise.all([text(running.output), text(running.errors), running.exitCode]);
    const [output, errors, code] = await Promise.race([ended, unreadable]);
    if (code !== 0) throw this.failure(code, errors.trim() || output);
    return output.trim();
  }

  start(lines: string): Running {
    const whole = `echo ${firstLine}; ${environment}\n${lines}`;
    const command = `env LC_ALL=C ${this.#sudo} ${inAnyShell(whole)}`;
    const ssh = spawn('ssh', this.#words(['ControlMaster=no', 'RequestTTY=no'], command));
    // A script that fails does not read all its input.
    ssh.stdin.on('error', () => undefined).write(this.#passwordLine);
    const exitCode = exitCodeOf(ssh);
    return { input: ssh.stdin, output: afterGreeting(ssh.stdout), errors: ssh.stderr, exitCode };
  }

  /** Gives the user's terminal to a script, in which sudo asks by itself. Returns the exit code. */
  atTerminal(lines: string): Promise<number> {
    const command = `${this.#sudo && 'sudo'} ${inAnyShell(`${environment}\n${lines}`)}`;
    const options = ['ControlMaster=no', 'RequestTTY=force', 'LogLevel=error'];
    return exitCodeOf(spawn('ssh', this.#words(options, command), { stdio: 'inherit' }));
  }

  async skein<Result>(words: readonly string[], input?: string): Promise<Result> {
    return JSON.parse(await this.run(shellCommand`skein ${words} --json`, input)) as Result;
  }

  /**
   * ssh writes its own errors to a file. The user sees all else at once, such as a banner with a
   * link that must be opened.
   */
  async #logIn(options: readonly string[]): Promise<void> {
    const log = `${this.socket}.log`;
    replaceFile(log, '', { mode: 0o600 });
    const roles = ['ControlMaster=yes', 'RequestTTY=no', ...options];
    // The connection ends with its input, so also when this process is killed.
    const words = ['-E', log, ...this.#words(roles, `echo ${firstLine}; exec cat`)];
    const shared = spawn('ssh', words, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#hangUp = () => shared.stdin.end();
    let said = '';
    const connected = new Promise<undefined>((resolve) => {
      shared.stdout.setEncoding('utf8').on('data', (piece: string) => {
        said += piece;
        if (said.includes(`${firstLine}\n`)) resolve(undefined);
      });
    });
    const code = await Promise.race([connected, exitCodeOf(shared)]);
    if (code === undefined) return;
    // A forced command, as for root in a cloud, prints its reason in place of the script's output.
    const reason = `${readText(log)}${said}`.trim() || `exit code ${code}`;
    throw this.failure(sshFailed, reason);
  }

  async #useSudo(): Promise<void> {
    const forbidden = (problem: string, hint: string): SkeinError =>
      new SkeinError('forbidden', `${this.destination}: ${problem}`, { hint });
    const otherLogin = 'Log in as root, or as a user who has sudo without `requiretty`.';
    if ((await this.runAtOnce('command -v sudo || true')) === '')
      throw forbidden('this user is not root, and sudo is not installed', otherLogin);
    // With -k, sudo asks each time or never. So a password cannot reach a script.
    const withoutPassword = await this.#refusalOf('sudo -k -n');
    if (withoutPassword === undefined) return;
    if (!canAsk())
      throw forbidden(withoutPassword, `${otherLogin} For a password, run this in a terminal.`);
    const question = `Password for sudo on ${this.destination}: `;
    this.#passwordLine = `${await questions.pass(() => stderr.askSecret(question))}\n`;
    const withPassword = await this.#refusalOf("sudo -k -S -p ''");
    if (withPassword === undefined) return;
    throw forbidden(
      `sudo has refused the password, or this user: ${withPassword}`,
      `Nothing was changed. If the password was wrong, run this again. Otherwise: ${otherLogin}`,
    );
  }

  /** Makes all scripts use this form of sudo. Returns its words if it refuses. */
  async #refusalOf(sudo: string): Promise<string | undefined> {
    this.#sudo = sudo;
    try {
      await this.runAtOnce('true');
      return undefined;
    } catch (thrown) {
      if (thrown instanceof ScriptFailure) return thrown.output;
      throw thrown;
    }
  }

  #words(options: readonly string[], command: string): string[] {
    const given = options.flatMap((option) => ['-o', option]);
    return [...given, ...this.#args, '--', this.destination, command];
  }

  /** Returns the error for a script that has ended with this code. */
  failure(code: number, errors: string): SkeinError {
    const { destination } = this;
    const ofSkein = tryOr(() => JSON.parse(errors.slice(errors.indexOf('{'))).error, undefined);
    if (ofSkein !== undefined) {
      const { code: own, message, facts } = ofSkein as ErrorBody;
      return new SkeinError(own, `${destination}: ${message}`, { facts });
    }
    const reason = errors.trim().split(/\r?\n/).slice(-maxErrorLines).join('\n  ');
    if (code !== sshFailed) return new ScriptFailure(destination, reason);
    const hint = shellCommand`Check that \`ssh ${destination}\` works.`;
    return new SkeinError('unavailable', `No connection to ${destination}: ${reason}`, { hint });
  }
}
