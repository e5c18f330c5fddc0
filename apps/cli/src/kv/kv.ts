// skein kv get, put, del, txn, compact: current keys. See kv-history.ts for earlier revisions and changes.

import { unchanged } from '@skein/basics';
import type { KeyValue, OperationResult, ReplyOf, transactionContract } from '@skein/contracts';
import { readBytes } from '@skein/machine';
import { counted } from '@skein/cli-output';
import { canAsk, demandConsent, type Session } from '../framework/session';
import {
  changesOwnKeys,
  hasOwnKeys,
  hintOnShape,
  ownPrefix,
  parseTransaction,
  valueText,
  type KeySpan,
} from './kv-input';
import { parseCompare, parseOperation } from './txn-text';
import { invalidOption } from '../framework/invalid-field';
import { optionalDuration } from '../output/moment';

export interface GetOptions {
  readonly prefix?: boolean;
  readonly rangeEnd?: string;
  readonly limit?: number;
  readonly revision?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly sort?: string;
  readonly order?: string;
  readonly consistency?: string;
  readonly maxStaleness?: string;
  readonly replica?: string;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export async function get({ api, out }: Session, key: string, options: GetOptions) {
  const { prefix, maxStaleness, ...rest } = options;
  const span = prefix === true ? { prefix: key } : { key };
  const maxStalenessMs = optionalDuration(maxStaleness, 'max-staleness');
  const found = await api.get('/v1/kv', { ...span, ...rest, maxStalenessMs });
  const isOne = prefix !== true && options.rangeEnd === undefined;
  if (found.kvs.length === 0 && options.countOnly !== true) process.exitCode = 3;
  if (options.countOnly === true) return out.show(found, () => String(found.count));
  if (options.keysOnly === true) {
    await out.showData(found, found.kvs.map((kv) => kv.key).join('\n'));
    if (found.more) out.note(truncationText(found));
    return;
  }
  const missing = `key not found at revision ${found.revision}`;
  if (isOne) return out.showData(found, found.kvs[0]?.value ?? missing);
  const rows = found.kvs.map((kv) => [kv.key, kv.modRevision, kv.version, kv.lease, kv.value]);
  out.show(found, () => [
    out.table(['key', 'revision', 'version', 'lease', 'value'], rows, 'no keys found'),
    found.more && truncationText(found),
  ]);
}

function truncationText({ kvs, count }: { kvs: readonly KeyValue[]; count: number }): string {
  return `… ${kvs.length} of ${count} keys`;
}

export interface PutOptions {
  readonly lease?: string;
  readonly previous?: boolean;
  readonly keepLease?: boolean;
  /** 0: only if the key does not exist. */
  readonly ifRevision?: number;
  readonly yes?: boolean;
}

/** Exit code 4 if the key has another revision than required. */
export async function put(
  { api, out }: Session,
  key: string,
  value: string,
  { lease, previous, keepLease, ifRevision, yes }: PutOptions,
) {
  if (!(await mayTouch({ key }, yes))) return;
  const operation = {
    type: 'put',
    key,
    value: value === '-' ? valueText(readBytes('-', 'file'), 'standard input') : value,
    lease,
    previous,
    ignoreLease: keepLease,
  };
  const compare = ifRevision === undefined ? [] : [unchanged(key, ifRevision)];
  const failure = compare.length === 0 ? [] : [{ type: 'range', key }];
  const reply = await api.post('/v1/kv/txn', { compare, success: [operation], failure });
  out.show(reply, () => {
    const [result] = reply.results;
    if (!reply.succeeded) {
      const kv = result?.type === 'range' ? result.kvs[0] : undefined;
      if (kv === undefined) return 'not written: the key does not exist';
      return `not written: the key has revision ${kv.modRevision}`;
    }
    const before = result?.type === 'put' ? result.previous : undefined;
    return `revision ${reply.revision}${before === undefined ? '' : `, previous value ${before.value}`}`;
  });
  if (reply.succeeded !== true) process.exitCode = 4;
}

export interface DeleteOptions {
  readonly prefix?: boolean;
  readonly rangeEnd?: string;
  readonly previous?: boolean;
  readonly yes?: boolean;
}

export async function del({ api, out }: Session, key: string, options: DeleteOptions) {
  const { prefix, rangeEnd, previous, yes } = options;
  if (!(await mayTouch({ key, prefix, rangeEnd }, yes))) return;
  const isMany = prefix === true || rangeEnd !== undefined;
  if (isMany && !(await demandConsent(await manyText(api, key, options), yes))) return;
  const operation = { type: 'delete', key, prefix, rangeEnd, previous };
  const reply = await api.post('/v1/kv/txn', { success: [operation] });
  const [result] = reply.results;
  const { deleted = 0, previous: gone = [] } = result?.type === 'delete' ? result : {};
  const rows = gone.map((kv) => ({ key: kv.key, revision: kv.modRevision, value: kv.value }));
  out.show(reply, () => [
    `${deleted} deleted, revision ${reply.revision}`,
    previous === true && rows.length > 0 && out.tableOf(rows, ''),
  ]);
}

async function manyText(api: Session['api'], key: string, options: DeleteOptions) {
  const span = options.prefix === true ? { prefix: key } : { key, rangeEnd: options.rangeEnd };
  const { count } = await api.get('/v1/kv', { ...span, countOnly: true });
  return `Delete ${counted(count, 'key')}?`;
}

/** Asks for confirmation before changes to Skein's own keys. */
async function mayTouch(span: KeySpan, yes: boolean | undefined): Promise<boolean> {
  if (!hasOwnKeys(span)) return true;
  const question = `Keys under ${ownPrefix} are internal state of Skein. Change them anyway?`;
  return demandConsent(question, yes);
}

export interface TransactionOptions {
  readonly if?: string[];
  readonly then?: string[];
  readonly else?: string[];
  readonly yes?: boolean;
}

/** The transaction is JSON from a file or standard input, or given as `--if`, `--then`, `--else`. Exit code 4 if the comparison failed. */
export async function txn(
  { api, out }: Session,
  file: string | undefined,
  options: TransactionOptions,
) {
  const isTyped = [options.if, options.then, options.else].some((each) => each !== undefined);
  if (isTyped && file !== undefined) {
    throw invalidOption('file', 'A file cannot be combined with --if, --then or --else');
  }
  const body = isTyped
    ? {
        compare: (options.if ?? []).map(parseCompare),
        success: (options.then ?? []).map((each) => parseOperation(each, 'then')),
        failure: (options.else ?? []).map((each) => parseOperation(each, 'else')),
      }
    : readTransaction(file);
  if (options.yes !== true && changesOwnKeys(body)) {
    // Scripts rely on this without --yes, so they get only a warning.
    if (!canAsk()) out.note(`warning: keys under ${ownPrefix} are internal state of Skein`);
    else if (!(await mayTouch({ key: ownPrefix }, false))) return;
  }
  const reply = await api.post('/v1/kv/txn', body).catch((thrown: unknown) => {
    throw isTyped ? thrown : hintOnShape(thrown);
  });
  out.show(reply, () => (isTyped ? replyText(reply) : JSON.stringify(reply, null, 2)));
  if (reply.succeeded !== true) process.exitCode = 4;
}

function readTransaction(file: string | undefined): unknown {
  const bytes = readBytes(file ?? '-', 'file');
  try {
    return parseTransaction(bytes, file);
  } catch (thrown) {
    throw hintOnShape(thrown);
  }
}

function replyText(reply: ReplyOf<typeof transactionContract>): string {
  const head = `${reply.succeeded ? 'succeeded' : 'failed'}, revision ${reply.revision}`;
  const lines = reply.results.flatMap((result: OperationResult) => {
    if (result.type === 'put') return ['put'];
    if (result.type === 'delete') return [`deleted ${result.deleted}`];
    if (result.type !== 'range') return [JSON.stringify(result)];
    if (result.count === 0) return ['key not found'];
    const shown = result.kvs.map((kv) => `${kv.key} = ${kv.value} (revision ${kv.modRevision})`);
    return result.more ? [...shown, truncationText(result)] : shown;
  });
  return [head, ...lines].join('\n');
}

export async function compact({ api, out }: Session, revision: number, options: { yes?: boolean }) {
  const question = `Discard the history up to revision ${revision}?`;
  if (!(await demandConsent(question, options.yes))) return;
  const done = await out.progress('compacting', api.post('/v1/kv:compact', { revision }));
  out.show(
    done,
    () => `compacted up to revision ${done.compactRevision}, current revision ${done.revision}`,
  );
}
