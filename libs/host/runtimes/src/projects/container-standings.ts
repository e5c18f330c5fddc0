// Keeps the standing of one runtime's containers, which standing.ts decides. The runtime's reporter
// adds it to the labels of each description, and describes a container again when it has changed.

import type { HostEndpoints, ShareChanges } from '@skein/agent';
import {
  apartLabel,
  apartWithName,
  copyLabel,
  copyText,
  noTurnLabel,
  withheldLabel,
} from '@skein/share';
import { canonicalJson, chosenAliasesOf, dependenciesOf, givenNames, isOneOff } from '@skein/share';
import {
  plainNameOf,
  projectNameOf,
  runtimePortsOf,
  serviceNameOf,
  stackLabel,
} from '@skein/share';
import * as z from 'zod';
import type { Needs } from '../needs';
import type { NoteFile } from '../note-file';
import { readNamesakes, type Namesakes } from './namesakes';
import { decideApart, decideTurn, noteSchema, type Namesake, type Note } from './standing';

export interface ContainerStandingsOptions extends Needs<'hostId' | 'time'> {
  readonly endpoints: Pick<HostEndpoints, 'side' | 'stored' | 'cluster' | 'lostHosts'>;
  readonly file: NoteFile;
}

export interface ContainerNames {
  readonly name?: string | undefined;
  readonly service?: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
}

/** A container in one network. */
export interface Standing extends ContainerNames {
  readonly endpointId: string;
  readonly networkId: string;
  readonly containerId: string;
  readonly aliases?: readonly string[] | undefined;
  /** Undefined before its start, when the runtime does not tell all. Nothing is saved then. */
  readonly keepsData: boolean | undefined;
  /** The services that it depends on, if its labels do not tell them. */
  readonly dependencies?: readonly string[] | undefined;
  /** The containers that the host has of its project. Undefined before its start. */
  readonly siblings: readonly ContainerNames[] | undefined;
}

interface Decided {
  readonly container: Standing;
  readonly labels: Record<string, string>;
  /** The services that it has started beside. Undefined: all that its host has. */
  readonly beside: readonly string[] | undefined;
}

/** Changes of the share within this time are read together. */
const settleMs = 50;

/** A rootless user has these with further labels. */
export type Standings = Pick<ContainerStandings, keyof ContainerStandings>;

export class ContainerStandings {
  /** Called when a container must be described again. */
  onChange: (containerId: string) => void = () => undefined;
  /** By the network's id and `Copy.of`. */
  readonly #notes: Map<string, Note>;
  /** By the endpoint's id. */
  readonly #decided = new Map<string, Decided>();
  #read: { readonly of: object; readonly namesakes: Namesakes } | undefined;
  #isLookDue = false;

  constructor(private readonly options: ContainerStandingsOptions) {
    const saved = z.array(z.tuple([z.string(), noteSchema])).safeParse(options.file.read());
    this.#notes = new Map(saved.data);
  }

  labelsOf(container: Standing): Record<string, string> {
    const { networkId, endpointId, keepsData } = container;
    const of = copyNameOf(container);
    const note = this.#decide(container);
    const isFinal = keepsData !== undefined && !isOneOff(container);
    if (isFinal && (container.service !== undefined || keepsData))
      this.#save(`${networkId} ${of}`, note);
    const beside = this.#besideOf(container);
    const withheld = this.#withheldAmong(beside, container).filter((other) => other !== of);
    if (note.turn === 0) withheld.push(of);
    const turn = this.#lacksDependency(container, beside) ? 0 : note.turn;
    const labels = {
      ...(note.isApart && { [apartLabel]: note.isNameTaken ? apartWithName : 'true' }),
      ...(turn !== undefined && { [copyLabel]: copyText({ of, turn }) }),
      ...(note.containerIds && note.turn === undefined && { [noTurnLabel]: 'true' }),
      ...(withheld.length > 0 && { [withheldLabel]: withheld.sort().join() }),
    };
    if (projectNameOf(container) !== undefined || keepsData !== false)
      this.#decided.set(endpointId, { container, labels, beside });
    return labels;
  }

  shareChanged(changes?: ShareChanges | null): void {
    // Only the endpoints of containers have a use.
    const isOfOthers = changes?.endpoints.every(({ before, after }) => !before?.use && !after?.use);
    if (isOfOthers || this.#isLookDue || this.#decided.size === 0) return;
    this.#isLookDue = true;
    this.options.time.after(settleMs, () => this.#look());
  }

  /** Returns the running containers of a project. */
  containersOf(project: string): string[] {
    const all = [...this.#decided.values()].map(({ container }) => container);
    return all.flatMap((own) => (projectNameOf(own) === project ? own.containerId : []));
  }

  /** Takes all containers of the runtime, and forgets the services that have none. */
  keepOnly(containers: readonly ContainerNames[]): void {
    const running = [...this.#decided.values()].map(({ container }) => container);
    const kept = new Set([...containers, ...running].map(copyNameOf));
    const gone = [...this.#notes.keys()].filter((key) => !kept.has(key.split(' ')[1] ?? ''));
    for (const key of gone) this.#notes.delete(key);
    if (gone.length > 0) this.options.file.write([...this.#notes]);
  }

  #look(): void {
    this.#isLookDue = false;
    for (const [id, { container, labels }] of this.#decided) {
      if (this.options.endpoints.side.committed(id) === undefined) this.#decided.delete(id);
      else if (canonicalJson(this.labelsOf(container)) !== canonicalJson(labels))
        this.onChange(container.containerId);
    }
  }

  #decide(container: Standing): Note {
    const { hostId: host, endpoints, time } = this.options;
    const { endpointId, networkId, containerId, service, labels } = container;
    const project = projectNameOf(container);
    const mayKeepData = container.keepsData !== false && !isOneOff(container);
    const isOfProject = project !== undefined && service !== undefined;
    if (!isOfProject && !mayKeepData) return { isApart: false };
    const of = copyNameOf(container);
    const item = endpoints.side.committed(endpointId);
    const note = this.#notes.get(`${networkId} ${of}`);
    const namesakes = this.#namesakesOf(container).filter(({ id }) => id !== endpointId);
    const isDescribed = item !== undefined && givenNames(item).service !== undefined;
    const hasPlainName = this.#decided.has(endpointId) || isDescribed;
    const wasApart = item?.plainName === service && item?.plainName !== undefined;
    const isApart =
      isOfProject && (wasApart || decideApart({ project, hasPlainName }, note, namesakes));
    const hasName = (other: Namesake): boolean =>
      other.project !== project && other.names.includes(container.name ?? '');
    const isNameTaken = isApart && (note?.isNameTaken ?? namesakes.some(hasName));
    const named = { isApart, ...(isNameTaken && { isNameTaken }) };
    if (!mayKeepData) return named;
    const name = serviceNameOf({
      service,
      labels: { ...labels, ...(isApart && { [apartLabel]: '' }) },
    });
    const network = endpoints.side.share().networks.find(({ id }) => id === networkId);
    const isDeclared = network?.declaredServices?.includes(name ?? of) === true;
    // Swarm decides itself where a service runs.
    const isOfSwarm = swarmLabels.some((key) => key in labels);
    const keeper = {
      host,
      containerId,
      of,
      labels,
      isMeantToSpread: isDeclared || isOfSwarm || isOfDeployTool(container),
    };
    const others = namesakes.filter((other) => this.#isCopyOf(other, project));
    return { ...named, ...decideTurn(keeper, note, others, time.wallMs()) };
  }

  /** A registry of the last release tells no projects. */
  #isCopyOf(other: Namesake, project: string | undefined): boolean {
    return other.host !== this.options.hostId && (other.project ?? project) === project;
  }

  /** Compose creates all containers before it starts any. One that is created later is not beside. */
  #besideOf({ endpointId, siblings }: Standing): readonly string[] | undefined {
    const item = this.options.endpoints.side.committed(endpointId);
    const ranBefore = item?.sandbox !== undefined && siblings !== undefined;
    const decided = this.#decided.get(endpointId);
    const before = decided ? decided.beside : ranBefore ? (item.withheld ?? []) : undefined;
    const present = siblings && [...new Set(siblings.map(copyNameOf))];
    return present?.filter((of) => before?.includes(of) ?? true);
  }

  /** Returns the services whose copy on this host is a second one, or will be when it starts. */
  #withheldAmong(beside: readonly string[] | undefined, container: Standing): string[] {
    const { networkId } = container;
    const project = projectNameOf(container);
    if (project === undefined) return [];
    const names = (beside ?? this.#notedNames()).filter((of) => of.endsWith(`.${project}`));
    return names.filter((of) => {
      const note = this.#notes.get(`${networkId} ${of}`);
      if (note !== undefined) return note.turn === 0;
      const service = of.slice(0, -project.length - 1);
      const all = this.#namesakesOf({ networkId, service, labels: {} });
      const own = all.filter((other) => other.project === project);
      const isNew = own.every(({ host }) => host !== this.options.hostId);
      return isNew && own.some(({ isRunning, copy }) => isRunning && copy?.turn);
    });
  }

  /** Such a container may be staging, and cannot work. Its clients may come by another network. */
  #lacksDependency(container: Standing, beside: readonly string[] | undefined): boolean {
    const project = projectNameOf(container);
    const needed = (container.dependencies ?? dependenciesOf(container))
      .map((service) => `${service}.${project}`)
      .filter((of) => beside?.includes(of) ?? this.#notedNames().includes(of));
    if (needed.length === 0) return false;
    return this.options.endpoints.side
      .share()
      .networks.some(({ id }) => this.#withheldAmong(needed, { ...container, networkId: id })[0]);
  }

  #notedNames(): string[] {
    return [...new Set([...this.#notes.keys()].map((key) => key.split(' ')[1] ?? ''))];
  }

  #namesakesOf(container: ContainerNames & { networkId: string }) {
    const { endpoints, hostId } = this.options;
    const share = endpoints.side.share();
    if (this.#read?.of !== share)
      this.#read = { of: share, namesakes: readNamesakes(endpoints, hostId) };
    const plainName = plainNameOf(container);
    const key = plainName === undefined ? `name=${container.name}` : `service=${plainName}`;
    return this.#read.namesakes.get(`${container.networkId} ${key}`) ?? [];
  }

  #save(key: string, note: Note): void {
    if (canonicalJson(note) === canonicalJson(this.#notes.get(key))) return;
    this.#notes.set(key, note);
    this.options.file.write([...this.#notes]);
  }
}

const httpsPort = 443;
const swarmLabels = [stackLabel, 'com.docker.swarm.task.id'];

/** Such tools run a proxy on each host, and containers that share an alias, without Compose. */
function isOfDeployTool({ service, aliases = [], labels }: Standing): boolean {
  const isProxy = runtimePortsOf(labels).some(({ port }) => port === httpsPort);
  return service === undefined && (isProxy || chosenAliasesOf({ aliases, labels }).length > 0);
}

/** Returns the name that a copy of the container on another host would have too. */
function copyNameOf(container: ContainerNames): string {
  const plainName = plainNameOf(container);
  const project = projectNameOf(container);
  if (plainName === undefined) return container.name ?? '';
  return project === undefined ? plainName : `${plainName}.${project}`;
}
