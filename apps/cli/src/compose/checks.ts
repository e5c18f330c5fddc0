// Refuses a deploy whose files would not arrive as the plan assumes, before anything is changed.

import { statSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { compareVersions, listed } from '@skein/basics';
import { bindsOf, builderOf, configFilesOf, isWithin, secretFilesOf, type Bind } from './model';
import type { ClusterHost } from './placement';
import { networksToSwitch } from './plan';
import { refusal } from './refusal';
import type { ProjectHost, Situation } from './situation';
import { isRelativePath } from './survey';

const maxNamed = 10;
/** Its agent can take one container out of its services. */
const leastRelease = '0.9.0';

export function demandDeployable(
  situation: Situation,
  cluster: readonly ClusterHost[],
  { replaceFiles = false }: { readonly replaceFiles?: boolean },
): void {
  const { project, services } = situation;
  for (const host of situation.hosts.filter((own) => own.services.length > 0)) {
    const { id, folder, changes } = host;
    const { version = '0' } = cluster.find((own) => own.id === id) ?? {};
    if (compareVersions(version, `${leastRelease}-0`) < 0)
      throw refusal(`${id} has Skein ${version}`, `Upgrade the cluster to ${leastRelease} first.`);
    demandSameInputs(situation, host);
    demandSources(situation, host);
    if (changes.conflicts.length > 0 && !replaceFiles)
      throw refusal(
        `These files in ${folder} on ${id} differ from yours, and somebody else has written them: ${listed(changes.conflicts, maxNamed)}`,
        'Nothing was changed. Copy them here, or add --replace-files, which first moves them aside.',
      );
    const [network] = networksToSwitch(project.model, host);
    if (network !== undefined && services.length < project.model.services.length)
      throw refusal(
        `The network ${network} on ${id} gets another driver, which stops all its containers`,
        'Run this without the names of services.',
      );
  }
}

/** A project that has been started by hand may get its password or a volume from such a file. */
function demandSameInputs({ project }: Situation, host: ProjectHost): void {
  const { inputs, envFiles } = project.folder;
  const readsOwnEnv = envFiles.length === 0 && !host.changes.deleted.includes('.env');
  const used = host.notes ? [] : host.containers.flatMap(({ composeFiles }) => composeFiles);
  const isKnown = (file: string): boolean =>
    [...inputs.keys()].some((path) => basename(path) === basename(file));
  // A project with one file may have another name for it.
  const overrides = new Set(used).size > 1 ? used.filter((file) => !isKnown(file)) : [];
  const [lacking] = [
    ...(readsOwnEnv && host.files.has('.env') ? [join(host.folder, '.env')] : []),
    ...overrides,
  ];
  if (lacking === undefined) return;
  throw refusal(
    `The project on ${host.id} uses ${lacking}, which this deploy does not read`,
    'Copy it here, and name it with -f if it is a Compose file. Then run this again.',
  );
}

/** Docker would mount an empty folder in place of a missing file. */
function demandSources({ project, copied }: Situation, host: ProjectHost): void {
  const { model, folder } = project;
  for (const service of host.services) {
    const files = [
      ...secretFilesOf(model, { ...service, build: undefined }),
      ...configFilesOf(model, service),
    ];
    const lacking = files.find((file) => !isRelativePath(model, file) && !host.sources.has(file));
    if (lacking !== undefined)
      throw refusal(
        `${service.name} uses ${lacking}, which ${host.id} does not have`,
        "An absolute path means a file of the host. To have one copied, put it into the project's folder.",
      );
    const context = builderOf(model, service)?.build?.context;
    const ofBuild: Bind[] = context ? [{ source: context, isWritable: false }] : [];
    for (const { source, isWritable } of [...bindsOf(model, service), ...ofBuild]) {
      if (!isRelativePath(model, source) || host.sources.has(source)) continue;
      if (copied.files.some(({ path }) => isWithin(source, join(model.root, path)))) continue;
      const path = relative(model.root, source);
      const here = statSync(join(folder.root, path), { throwIfNoEntry: false });
      if (here === undefined || (isWritable && here.isDirectory() && isWithin(model.root, source)))
        continue;
      throw isWithin(model.root, source)
        ? refusal(
            `${service.name} uses ${path}, which git does not track, so ${host.id} would not get it`,
            `Run 'git add ${path}'. For a secret, use Compose's \`secrets\` or \`env_file\`, which are always copied.`,
          )
        : refusal(
            `${service.name} uses ${path}, which is outside of the folder that ${host.id} gets`,
            'Run this in a folder that has both, and name the Compose file with -f.',
          );
    }
  }
}
