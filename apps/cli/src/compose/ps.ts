// skein compose ps: the containers on all hosts, and how they differ from the file.

import type { Output } from '@skein/cli-output';
import { errorCodes } from '@skein/errors';
import { warn } from '../output/texts';
import { replicasIn, type Container } from './container';
import { copiedFiles } from './copied-files';
import type { Logins } from './logins';
import { findService, imageOf } from './model';
import { differenceOf } from './plan';
import { demandServices, readProject, withHosts, type CommonOptions } from './project';
import { look, projectHosts, type ProjectHost } from './situation';

export interface ContainerRow {
  readonly service: string;
  readonly host: string;
  readonly name: string;
  readonly state: string;
  readonly health?: string | undefined;
  readonly image: string;
  readonly imageId: string;
  readonly differs?: string | undefined;
}

export function containerRows(
  containers: readonly Container[],
  differs: (container: Container) => string | undefined = () => undefined,
): ContainerRow[] {
  const keyOf = ({ service, host, name }: Container): string => `${service} ${host} ${name}`;
  return containers
    .toSorted((one, other) => keyOf(one).localeCompare(keyOf(other), 'en', { numeric: true }))
    .map((container) => {
      const { service, host, name, state, exitCode, health, image, imageId } = container;
      return {
        service,
        host,
        name,
        state: state === 'exited' ? `exited (${exitCode})` : state,
        health: state === 'running' ? health : undefined,
        image,
        imageId,
        differs: differs(container),
      };
    });
}

/** A command that only reads goes on without them, and ends with the exit code `unavailable`. */
export function warnOfUnreached(out: Output, { failed }: Logins): string[] {
  for (const { error } of failed) warn(out, error.message);
  if (failed.length > 0) process.exitCode = errorCodes.unavailable.exit;
  return failed.map(({ error }) => error.message);
}

export async function ps(
  out: Output,
  named: readonly string[],
  options: CommonOptions,
): Promise<void> {
  await withHosts(options, async (logins, folder) => {
    const warnings = warnOfUnreached(out, logins);
    const project = await readProject(logins, folder, options.project, named);
    const { model, allServices } = project;
    const copied = await copiedFiles(folder, model);
    const seen = await look(
      logins.open.filter(({ hasCompose }) => hasCompose),
      project,
      copied,
    );
    const all = seen.flatMap(({ survey }) => survey.containers);
    demandServices([...(allServices ?? []), ...all.map(({ service }) => service)], named);
    const hostsOf = (service: string): string[] => replicasIn(all, service).map(({ host }) => host);
    const facts = { project, copied, services: model.services, placement: { hostsOf } };
    const hosts = projectHosts(seen, facts, {});
    const differs = (container: Container): string | undefined => {
      const host = hosts.find(({ id }) => id === container.host) as ProjectHost;
      const service = findService(model, container.service);
      if (container.isOneOff) return undefined;
      if (service === undefined)
        return allServices?.includes(container.service) === false ? 'not in the file' : undefined;
      // Only a pull could tell whether a registry has a newer image.
      const newImages = new Set([...host.builds.keys()].map((own) => imageOf(model, own)));
      return differenceOf(model, service, container, { ...host, newImages });
    };
    const isShown = (service: string): boolean => named.length === 0 || named.includes(service);
    const containers = containerRows(
      all.filter(({ service }) => isShown(service)),
      differs,
    );
    const missing = model.services
      .map(({ name }) => name)
      .filter((name) => isShown(name) && !hostsOf(name)[0]);
    const rows = containers.map(({ imageId, differs: difference, ...row }) => ({
      ...row,
      'image id': imageId.replace('sha256:', '').slice(0, 12),
      differs: difference,
    }));
    out.show({ project: model.name, containers, missing, warnings }, () => [
      out.tableOf(rows, `${model.name} has no containers; start it with \`skein compose up\``),
      rows.length > 0 && missing.length > 0 && `\nWithout a container: ${missing.join(', ')}`,
    ]);
  });
}
