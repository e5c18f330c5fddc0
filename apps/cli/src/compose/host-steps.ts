// The scripts with which a deploy changes one host. That host's own Compose does the work.

import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { Mutex } from '@skein/basics';
import { composeLabelPrefix } from '@skein/share';
import { packTar } from 'modern-tar/fs';
import { script } from '../ssh/ssh';
import type { Container } from './container';
import type { ProjectLock } from './lock';
import { imageOf, projectLabel, replicasOf, type Service } from './model';
import type { Project } from './project';
import type { ProjectHost } from './situation';
import { hashesPath, notesFolder, notesPath, type Notes } from './survey';

/** As long as Docker waits for a container to end. A proxy may keep its connections for ever. */
const drainSeconds = 10;
const logLines = 20;
/** The last two entries of an archive, which are no files of the project. */
const ownEntries = { steps: '.skein-steps', notes: '.skein-notes' } as const;

/** Succeeds while another container has a connection to a port on which this one listens. */
const hasClients = `FNR > 1 {
    split($2, own, ":"); split($3, other, ":")
    if ($4 == "0A") listens[own[2]] = 1
    else if ($4 ~ /^0[138]$/ && own[1] != other[1]) used[own[2]] = 1
  }
  END { for (port in used) if (port in listens) exit 0; exit 1 }`;

/** Returns a script that defines the function `compose`, in the host's folder of the project. */
export function composeIn(folder: string, project: Project, variablesFile: string): string {
  const hasVariables = Object.keys(project.folder.variables).length > 0;
  const ofVariables = hasVariables ? ['--env-file', variablesFile] : [];
  const words = [...ofVariables, ...project.words, ...ofVariables];
  return script`cd ${folder}; export COMPOSE_IGNORE_ORPHANS=true
    compose() { docker compose --project-name ${project.model.name} ${words} "$@"; }`;
}

export class HostSteps {
  /** Two calls of Compose would both create a network or a volume that is missing. */
  readonly #mutex = new Mutex();
  #notes: Notes;

  constructor(
    private readonly host: ProjectHost,
    private readonly project: Project,
    private readonly lock: ProjectLock,
  ) {
    const { folder, notes, changes, outdated, contents } = host;
    const files = host.services.length > 0 ? changes.notes : (notes?.files ?? {});
    this.#notes = { folder, files, builds: notes?.builds ?? {}, contents, outdated: [...outdated] };
  }

  /** Changes nothing until the whole archive has arrived. */
  async copy(): Promise<void> {
    const { folder, owner, changes } = this.host;
    const { uid = 0, gid = 0 } = owner ?? {};
    const aside = `${notesFolder}/${this.project.model.name}.replaced`;
    const steps = [
      changes.conflicts[0] && script`aside=${aside}/$(date +%Y%m%d-%H%M%S)`,
      ...changes.conflicts.map(
        (path) => script`mkdir -p "$aside"/${dirname(path)}; mv ./${path} "$aside"/${path}`,
      ),
      ...changes.deleted.map((path) => script`rm -f ./${path}`),
      ...changes.withOtherMode.map(({ path, mode }) => script`chmod ${mode.toString(8)} ./${path}`),
    ];
    const archive = packTar([
      ...changes.written.map(
        ({ source, path, mode }) =>
          ({ type: 'file', source, target: path, mode, uid, gid }) as const,
      ),
      {
        type: 'content',
        target: ownEntries.steps,
        content: `${steps.filter(Boolean).join('\n')}\n`,
      },
      { type: 'content', target: ownEntries.notes, content: `${JSON.stringify(this.#notes)}\n` },
    ]);
    await this.#run(
      script`mkdir -p -m 700 ${notesFolder}; own=$(mktemp -d ${notesFolder}/copy.XXXXXX)
        trap 'rm -rf "$own"' EXIT; cat >"$own/archive"
        tar -xf "$own/archive" -C "$own" ${Object.values(ownEntries)}
        umask 022; mkdir -p ${dirname(folder)}; mkdir -p -m 700 ${folder}; cd ${folder}
        sh -e "$own"/${ownEntries.steps}
        tar -xmpf "$own/archive" --numeric-owner --anchored ${Object.values(ownEntries).map((name) => `--exclude=${name}`)}
        sync -f .; mv "$own"/${ownEntries.notes} ${notesPath(this.project.model.name)}`,
      archive,
    );
  }

  async pull(): Promise<void> {
    const names = this.host.pulls.map(({ name }) => name);
    await this.#compose(script`compose pull --quiet ${names}`);
  }

  async build(): Promise<void> {
    const { model } = this.project;
    const built = [...this.host.builds];
    await this.#compose(script`compose build ${built.map(([{ name }]) => name)}`);
    const hashes = built.map(([service, hash]) => [imageOf(model, service), hash] as const);
    await this.#note({ builds: { ...this.#notes.builds, ...Object.fromEntries(hashes) } });
  }

  /** Remembers containers that must be replaced, although nothing in them will show it. */
  async markOutdated(ids: readonly string[]): Promise<void> {
    await this.#note({ outdated: [...new Set([...this.#notes.outdated, ...ids])] });
  }

  /** The containers stay, so that their replacements get their anonymous volumes. */
  async removeNetwork(name: string): Promise<void> {
    const filters = [`network=${name}`, `label=${projectLabel}=${this.project.model.name}`];
    await this.#run(
      script`docker ps -q ${filters.flatMap((filter) => ['--filter', filter])} | xargs -r docker stop
        docker network rm ${name}`,
    );
  }

  async start(service: Service): Promise<void> {
    await this.#compose(this.#up(service, '--no-recreate'));
  }

  /** `isShared`: other replicas serve, so these first give their clients to them. */
  async replace(service: Service, old: readonly Container[], isShared: boolean): Promise<void> {
    const ids = old.map(({ id }) => id);
    // Compose can replace only all replicas of a host at once.
    const replacement =
      replicasOf(service) === 1 || old.length > 1
        ? this.#up(service, '--force-recreate')
        : `${script`docker stop ${ids}; docker rm ${ids}`}\n${this.#up(service, '--no-recreate')}`;
    const running = old.filter(({ state }) => state === 'running').map(({ id }) => id);
    await this.#compose(`${isShared ? withdrawal(running) : ''}\n${replacement}`);
  }

  /** Its volumes stay. */
  async remove({ id }: Container, isShared: boolean): Promise<void> {
    await this.#run(
      `${isShared ? withdrawal([id]) : ''}\n${script`docker stop ${id}; docker rm ${id}`}`,
    );
  }

  async stop({ id }: Container): Promise<void> {
    await this.#run(script`docker stop ${id}`);
  }

  logOf({ id }: Container): Promise<string> {
    return this.host.login.ssh.runAtOnce(
      script`docker logs --tail ${`${logLines}`} ${id} 2>&1 || true`,
    );
  }

  /** Also notes the hash that Compose has given the new containers. See `hashesPath`. */
  #up(service: Service, mode: string): string {
    const { name } = this.project.model;
    const wanted = this.host.settingsHashes.get(service.name) ?? '';
    const filters = [`${projectLabel}=${name}`, `${composeLabelPrefix}service=${service.name}`];
    const format = `{{.ID}} {{.Label "${composeLabelPrefix}config-hash"}}`;
    return script`listed() { docker ps -a ${filters.flatMap((label) => ['--filter', `label=${label}`])} --format ${format}; }
      before=$(listed)
      compose up --detach --no-deps --no-build --pull never ${mode} ${service.name} </dev/null
      listed | while read -r id hash; do
        case $before in *$id*) continue ;; esac
        [ "$hash" = ${wanted} ] || echo "$hash" ${wanted} >>${hashesPath(name)}
      done`;
  }

  async #note(change: Partial<Notes>): Promise<void> {
    this.#notes = { ...this.#notes, ...change };
    const path = notesPath(this.project.model.name);
    const text = `${JSON.stringify(this.#notes)}\n`;
    await this.#run(
      script`mkdir -p -m 700 ${notesFolder}; cat >${path}.new
        [ "$(wc -c <${path}.new)" = ${`${Buffer.byteLength(text)}`} ]; sync ${path}.new; mv ${path}.new ${path}`,
      text,
    );
  }

  #compose(lines: string): Promise<string> {
    const definition = composeIn(this.host.folder, this.project, `${this.lock.folder}/variables`);
    return this.#run(`${definition}\n${lines}`);
  }

  #run(lines: string, input?: string | Readable): Promise<string> {
    return this.#mutex.pass(() => this.host.login.ssh.runAtOnce(this.lock.step(lines), input));
  }
}

/**
 * Takes containers out of their services, and waits for the requests that they are answering. If
 * the script then fails and leaves one running, a restart lets it serve again.
 */
function withdrawal(ids: readonly string[]): string {
  return script`withdrawn=${ids.join(' ')}
    restart() { for id in $withdrawn; do docker ps -q --filter id=$id | xargs -r docker restart; done; }
    for id in $withdrawn; do skein agent withdraw --container $id; trap restart EXIT; done
    for pid in $(docker inspect -f '{{.State.Pid}}' $withdrawn); do
      for _ in $(seq ${`${drainSeconds * 10}`}); do
        awk ${hasClients} /proc/$pid/net/tcp* 2>/dev/null || break; sleep 0.1
      done
    done`;
}
