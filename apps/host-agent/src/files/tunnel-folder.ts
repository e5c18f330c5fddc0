// The files of the tunnel in the agent's folder: its keys, the networks that it keeps encrypted, and its last plan. The private halves are
// in no other file and no message. Without a folder, all of it ends with the agent.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { KeyPair, StoredKey, TunnelStorage } from '@skein/agent';
import { tryOr, type Time } from '@skein/basics';
import { tunnelKeySchema, type ShareNetwork } from '@skein/contracts';
import { newWireguardKey, readOwnFile, replaceFile } from '@skein/machine';
import { publicKeySchema } from '@skein/share';
import type { TunnelPlan } from '@skein/dataplane';
import * as z from 'zod';
import type { UnsavedFiles } from './unsaved-files';

const files = {
  keys: { name: 'tunnel-keys.json', content: 'its keys' },
  encrypted: { name: 'encrypted-networks.json', content: 'the list of its encrypted networks' },
  plan: { name: 'tunnel-plan.json', content: 'the peers of its tunnel' },
} as const;

const keysSchema = z
  .array(tunnelKeySchema.omit({ since: true }).extend({ privateKey: publicKeySchema }))
  .max(2);
const networksSchema = z.array(z.looseObject({ id: z.string() }));
const planSchema = z.looseObject({ keys: z.array(z.unknown()), peers: z.array(z.unknown()) });

/** A plan is as large as the list of peers, and changes often while they rotate. */
const savePlanAfterMs = 200;

export class TunnelFolder implements TunnelStorage {
  keys: readonly StoredKey[];
  encrypted: readonly ShareNetwork[];
  plan: TunnelPlan | undefined;
  #cancelSave: (() => void) | undefined;

  constructor(
    private readonly folder: string | undefined,
    private readonly unsaved: Pick<UnsavedFiles, 'save'>,
    private readonly time: Pick<Time, 'after'>,
  ) {
    this.keys = this.#read('keys', keysSchema) ?? [];
    this.encrypted = (this.#read('encrypted', networksSchema) ?? []) as ShareNetwork[];
    this.plan = this.#read('plan', planSchema) as TunnelPlan | undefined;
  }

  readonly privateKeyOf = (publicKey: string): string | undefined =>
    this.keys.find((key) => key.publicKey === publicKey)?.privateKey;

  makeKey(): KeyPair {
    return newWireguardKey();
  }

  saveKeys(keys: readonly StoredKey[]): void {
    this.keys = keys;
    this.#write('keys');
  }

  saveEncrypted(networks: readonly ShareNetwork[]): void {
    this.encrypted = networks;
    this.#write('encrypted');
  }

  savePlan(plan: TunnelPlan | undefined): void {
    this.plan = plan;
    this.#cancelSave ??= this.time.after(savePlanAfterMs, () => this.flush());
  }

  flush(): void {
    if (this.#cancelSave === undefined) return;
    this.#cancelSave();
    this.#cancelSave = undefined;
    this.#write('plan');
  }

  /** Undefined if the file is missing or damaged. A host without its keys makes new ones. */
  #read<Value>(kind: keyof typeof files, schema: z.ZodType<Value>): Value | undefined {
    if (this.folder === undefined) return undefined;
    const path = join(this.folder, files[kind].name);
    return tryOr(() => schema.parse(JSON.parse(readOwnFile(path))), undefined);
  }

  #write(kind: keyof typeof files): void {
    if (this.folder === undefined) return;
    const path = join(this.folder, files[kind].name);
    this.unsaved.save(files[kind].content, () => {
      if (this[kind] === undefined) return rmSync(path, { force: true });
      // A plan matters only until the next boot.
      replaceFile(path, JSON.stringify(this[kind]), { isVolatile: kind === 'plan' });
    });
  }
}
