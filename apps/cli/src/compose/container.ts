// A container of the project, as `docker inspect` prints it. Pure.

import { composeLabelPrefix } from '@skein/share';
import * as z from 'zod';

const inspectionSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  Image: z.string(),
  RestartCount: z.int(),
  State: z.object({
    Status: z.string(),
    ExitCode: z.int(),
    StartedAt: z.string(),
    Health: z
      .object({ Status: z.string(), Log: z.array(z.object({ Output: z.string() })).nullish() })
      .nullish(),
  }),
  Config: z.object({ Image: z.string(), Labels: z.record(z.string(), z.string()) }),
  Mounts: z.array(z.object({ Type: z.string(), Name: z.string().optional() })).nullish(),
  NetworkSettings: z.object({
    Networks: z.record(z.string(), z.object({ NetworkID: z.string() })).nullish(),
  }),
});

export interface Container {
  readonly host: string;
  readonly id: string;
  readonly name: string;
  readonly service: string;
  readonly number: number;
  /** It is a container of `compose run`, or a step of `pre_start`. */
  readonly isOneOff: boolean;
  /** Docker's word, such as `running` or `exited`. */
  readonly state: string;
  readonly exitCode: number;
  readonly startedAt: string;
  readonly restarts: number;
  /** Undefined if it has no health check. */
  readonly health: string | undefined;
  readonly lastCheckOutput: string | undefined;
  readonly image: string;
  readonly imageId: string;
  /** Compose's hash of the settings with which it was created. */
  readonly settingsHash: string;
  readonly workingDir: string;
  readonly composeFiles: readonly string[];
  readonly volumes: readonly string[];
  /** The ids of its networks by their names. A container that has never run has empty ids. */
  readonly networks: Readonly<Record<string, string>>;
}

export function parseContainer(host: string, text: string): Container {
  const found = inspectionSchema.parse(JSON.parse(text));
  const { State: state, Config: config } = found;
  const label = (name: string): string => config.Labels[`${composeLabelPrefix}${name}`] ?? '';
  const networks = Object.entries(found.NetworkSettings.Networks ?? {});
  return {
    host,
    id: found.Id,
    name: found.Name.slice(1),
    service: label('service'),
    number: Number(label('container-number')),
    isOneOff: label('oneoff') !== 'False',
    state: state.Status,
    exitCode: state.ExitCode,
    startedAt: state.StartedAt,
    restarts: found.RestartCount,
    health: state.Health?.Status,
    lastCheckOutput: state.Health?.Log?.at(-1)?.Output.trim(),
    image: config.Image,
    imageId: found.Image,
    settingsHash: label('config-hash'),
    workingDir: label('project.working_dir'),
    composeFiles: label('project.config_files').split(',').filter(Boolean),
    volumes: (found.Mounts ?? []).flatMap(({ Type, Name = '' }) => (Type === 'volume' ? Name : [])),
    networks: Object.fromEntries(networks.map(([name, { NetworkID }]) => [name, NetworkID])),
  };
}

export const isServing = ({ state, health = 'healthy' }: Container): boolean =>
  state === 'running' && health === 'healthy';

export const hasSucceeded = ({ state, exitCode }: Container): boolean =>
  state === 'exited' && exitCode === 0;

export const placeOf = ({ name, host }: Container): string => `${name} on ${host}`;

export function replicasIn(containers: readonly Container[], service: string): Container[] {
  return containers
    .filter((container) => container.service === service && !container.isOneOff)
    .toSorted((one, other) => one.number - other.number);
}
