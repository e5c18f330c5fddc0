// Plugins that the engine starts itself. Skein makes them on the host, from programs that it has.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { copyProgram, replaceFile } from '@skein/machine';
import * as z from 'zod';
import { askEngine, refusalOf } from '../client/engine';

/** The engine calls a managed plugin at a socket in this folder of the plugin. */
export const socketFolder = '/run/docker/plugins';

export interface PluginContent {
  readonly config: object;
  /** Their names in /bin. */
  readonly programs: readonly string[];
  /** Texts by their paths. */
  readonly files?: Readonly<Record<string, string>>;
}

const pluginSchema = z.object({
  Enabled: z.boolean(),
  Config: z.object({ Description: z.string() }).optional(),
});

/** Throws if the engine refuses the request, unless its HTTP status is `also`. */
export async function demandOfEngine(socket: string, method: string, path: string, also?: number) {
  const answer = await askEngine(socket, method, path);
  if (answer.status < 300 || answer.status === also) return answer;
  const message = `The Docker engine refused ${method} ${path}: ${refusalOf(answer)}`;
  throw new SkeinError('unavailable', message);
}

export async function findPlugin(socket: string, name: string) {
  const { status, body } = await demandOfEngine(socket, 'GET', `/plugins/${name}/json`, 404);
  return status === 404 ? undefined : pluginSchema.parse(body);
}

export async function createPlugin(socket: string, name: string, content: PluginContent) {
  const folder = mkdtempSync(join(tmpdir(), 'skein-plugin-'));
  try {
    const root = join(folder, 'rootfs');
    mkdirSync(join(root, socketFolder), { recursive: true });
    for (const program of content.programs) copyProgram(root, `/bin/${program}`);
    const files = { ...content.files, '../config.json': JSON.stringify(content.config) };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(join(root, path, '..'), { recursive: true });
      replaceFile(join(root, path), text, { isVolatile: true });
    }
    const tar = spawn('tar', ['-C', folder, '-c', '.'], { stdio: ['ignore', 'pipe', 'ignore'] });
    const path = `/plugins/create?name=${name}`;
    const answer = await askEngine(socket, 'POST', path, { archive: tar.stdout });
    if (answer.status < 300) return;
    throw new SkeinError('unavailable', `Failed to create the plugin: ${refusalOf(answer)}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
