// The errors of Podman's failed starts. Older releases of Podman do not keep them with their
// containers, so the agent has a file for each such container.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { ensureFolder, readOwnFile, replaceFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import type { FailedStart } from '../containers/container';
import { causeOfCode } from '../containers/starts/start-plan';

/** Other runtimes may have ids of any other form. */
export const podmanId = /^[0-9a-f]{64}$/;
/** As many as a rootless user may have. The next check of the starts removes most. */
const maxErrors = 1_000;

export class StartErrors {
  /** By Podman's id of the container. Each failure is another object. */
  readonly #failed = new Map<string, FailedStart>();

  constructor(
    private readonly folder: string,
    private readonly logger: Logger,
  ) {
    const ids = existsSync(folder) ? readdirSync(folder).filter((id) => podmanId.test(id)) : [];
    for (const id of ids)
      this.#failed.set(id, failedStartOf(tryOr(() => readOwnFile(join(folder, id)), '')));
  }

  get all(): ReadonlyMap<string, FailedStart> {
    return this.#failed;
  }

  /** Skein's own errors begin with their code. */
  note(id: string, error: string): void {
    if (!podmanId.test(id) || (this.#failed.size >= maxErrors && !this.#failed.has(id))) return;
    this.#failed.set(id, failedStartOf(error));
    try {
      ensureFolder(this.folder);
      replaceFile(join(this.folder, id), error);
    } catch (thrown) {
      const facts = { container: id, fault: String(thrown) };
      this.logger.failed('save that the start of a container has failed', facts);
    }
  }

  forget(id: string): void {
    if (this.#failed.delete(id)) rmSync(join(this.folder, id), { force: true });
  }
}

/** 0.8.0 has written empty files, and only for outages. */
function failedStartOf(error: string): FailedStart {
  if (error === '') return { cause: 'outage', error: "Skein's cluster did not answer" };
  return { cause: causeOfCode(/^([a-z_]+): /.exec(error)?.[1] ?? ''), error };
}
