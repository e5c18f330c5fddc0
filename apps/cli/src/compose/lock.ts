// Keeps two deploys of one project apart. A script on each host holds the lock for as long as it
// hears from this command. A step that has begun goes on to its end even if this command is killed,
// and the lock lasts until then.

import { randomBytes } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { script } from '../ssh/ssh';
import type { Login } from './logins';
import { runFolder, variablesText, type Project } from './project';

/** A laptop that has lost its network does not close its connection. */
const silenceSeconds = 60;
const heartbeatMs = 10_000;
/** Long enough for another deploy to build its images. */
const waitSeconds = 1_800;

export class ProjectLock {
  /** Exists on each host while this command has the lock there. It has the file `variables`. */
  readonly folder: string;
  readonly #path: string;
  readonly #releases: (() => Promise<unknown>)[] = [];

  constructor(
    private readonly project: Project,
    private readonly onWait: (host: string) => void,
  ) {
    this.#path = `${runFolder}/${project.model.name}`;
    this.folder = `${this.#path}.${randomBytes(6).toString('hex')}`;
  }

  /** Two commands meet at the first host, so that neither holds a lock that the other waits for. */
  async take(logins: readonly Login[]): Promise<void> {
    const [first, ...others] = logins.toSorted((one, other) => (one.id < other.id ? -1 : 1));
    if (first !== undefined) await this.#takeOn(first);
    await Promise.all(others.map((login) => this.#takeOn(login)));
  }

  async release(): Promise<void> {
    await Promise.all(this.#releases.splice(0).map((release) => release()));
  }

  /** Returns a script that changes the host. It prints only at its end, when nobody may listen. */
  step(lines: string): string {
    return script`exec 8>${`${this.#path}.steps`}; flock -s 8
      [ -d ${this.folder} ] || { echo 'This deploy has lost its lock' >&2; exit 1; }
      if said=$(sh -ec ${lines} 2>&1); then printf %s "$said"; else printf %s "$said" >&2; exit 1; fi`;
  }

  async #takeOn({ id, ssh }: Login): Promise<void> {
    const variables = Buffer.from(variablesText(this.project.folder)).toString('base64');
    const holder = ssh.start(
      script`mkdir -p -m 700 ${runFolder}; exec 7>${`${this.#path}.lock`} 8>${`${this.#path}.steps`}
        read -r variables
        flock -n 7 || { echo waiting; flock -w ${`${waitSeconds}`} 7 || { echo 'Another deploy has not ended' >&2; exit 1; }; }
        flock 8; flock -u 8
        trap 'flock 8; rm -rf "$own"' EXIT; trap exit HUP PIPE TERM; own=${this.folder}; mkdir "$own"
        echo "$variables" | base64 -d >"$own/variables"; echo locked
        while [ -n "$(timeout ${`${silenceSeconds}`} head -c 1)" ]; do :; done`,
    );
    holder.input.write(`${variables}\n`);
    const errors = text(holder.errors);
    const heartbeat = setInterval(() => holder.input.write('.'), heartbeatMs).unref();
    void holder.exitCode.then(() => clearInterval(heartbeat));
    this.#releases.push(async () => void holder.input.end());
    const isLocked = Promise.withResolvers<boolean>();
    void (async (): Promise<void> => {
      for await (const said of holder.output) {
        if (said.includes('waiting')) this.onWait(id);
        if (said.includes('locked')) isLocked.resolve(true);
      }
      isLocked.resolve(false);
    })();
    if (!(await isLocked.promise)) throw ssh.failure(await holder.exitCode, await errors);
  }
}

/** Runs work that changes the project on these hosts. */
export async function whileLocked<Result>(
  project: Project,
  logins: readonly Login[],
  note: (text: string) => void,
  work: (lock: ProjectLock) => Promise<Result>,
): Promise<Result> {
  const { name } = project.model;
  const lock = new ProjectLock(project, (host) =>
    note(`waiting for another command on ${host} that changes ${name}`),
  );
  try {
    await lock.take(logins);
    return await work(lock);
  } finally {
    await lock.release();
  }
}
