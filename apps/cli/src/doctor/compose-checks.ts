// Finds Compose projects that still run on a bridge although their file names Skein's driver.
// Compose may keep a network that exists, and then never calls the agent.

import { tryOr } from '@skein/basics';
import { readText } from '@skein/machine';
import { parse } from 'yaml';
import * as z from 'zod';
import { failed, type Finding } from './finding';

const labelled = z.object({ Labels: z.record(z.string(), z.string()).nullish() });
const networksSchema = z.array(labelled.extend({ Name: z.string(), Driver: z.string() }));
const fileSchema = z.object({
  networks: z.record(z.string(), z.object({ driver: z.string().optional() }).nullable()),
});

const composeLabel = ({ Labels }: z.output<typeof labelled>, name: string): string | undefined =>
  Labels?.[`com.docker.compose.${name}`];

/** The arguments are the engine's lists of its networks and of its running containers. */
export function checkComposeFiles(networks: unknown, containers: unknown): Finding[] {
  const running = z.array(labelled).safeParse(containers).data ?? [];
  return (networksSchema.safeParse(networks).data ?? []).flatMap((network) => {
    const [project, key] = [composeLabel(network, 'project'), composeLabel(network, 'network')];
    if (network.Driver !== 'bridge' || project === undefined || key === undefined) return [];
    const container = running.find((listed) => composeLabel(listed, 'project') === project);
    const paths = (container && composeLabel(container, 'project.config_files')?.split(',')) ?? [];
    // A later file overrides an earlier one.
    const path = paths.findLast((file) => driverIn(file, key) !== undefined);
    if (path === undefined || driverIn(path, key) !== 'skein') return [];
    return failed('Compose', 'runtime_not_connected.oldBridge', { path, name: network.Name });
  });
}

function driverIn(path: string, network: string): string | undefined {
  const read = () => fileSchema.parse(parse(readText(path), { merge: true, logLevel: 'error' }));
  return tryOr(read, undefined)?.networks[network]?.driver;
}
