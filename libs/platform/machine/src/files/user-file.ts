// Files that people hand in. `field` is the setting (`SKEIN_TLS_KEY`) or option (`key-file`) that names the file, for errors.
// The path `-` is standard input. Errors never quote a file, since many hold secrets.

import { createReadStream, lstatSync, readFileSync, readSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { SkeinError } from '@skein/errors';
import { decodeText, plainValue, succeeds } from '@skein/basics';

/** The error for a file that can't be used. `reason` continues the sentence "File 'a' …". */
export function fileError(
  path: string,
  field: string | undefined,
  reason: string,
  cause?: unknown,
): SkeinError {
  const name = path === '-' ? 'Standard input' : `File '${path}'`;
  // The log of a service shows only the message.
  const setting = field?.startsWith('SKEIN_') === true ? `${field}: ` : '';
  return new SkeinError('invalid_request', `${setting}${name} ${reason}`, { field, cause });
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  ENOTDIR: 'does not exist',
  EISDIR: 'is a folder',
  EACCES: 'cannot be read by this user',
};

function unreadable(path: string, field: string | undefined, cause: unknown): SkeinError {
  const { code = '' } = cause as NodeJS.ErrnoException;
  return fileError(path, field, reasons[code] ?? `cannot be read (${code})`, cause);
}

/** True for the error of a reader whose file does not exist. */
export function isMissingFile(thrown: unknown): boolean {
  const { code } = ((thrown as Error).cause ?? {}) as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'ENOTDIR';
}

/**
 * Throws if another user controls a file that decides where commands and tokens go. Call it after
 * reading, so that no file can appear between the check and the read.
 */
export function demandTrustedFile(path: string): void {
  const { SUDO_UID: caller, SKEIN_HOME: program = '/' } = process.env;
  const user = process.getuid?.();
  // The owner of the program could change its code anyway.
  const programOwner = statSync(program, { throwIfNoEntry: false })?.uid;
  const trusted = [0, user, programOwner, user === 0 ? Number(caller || 0) : user];
  const file = statSync(path);
  const entries = [file, lstatSync(path), lstatSync(dirname(path))];
  const foreign = entries.find(({ uid }) => !trusted.includes(uid));
  if (foreign === undefined && (file.mode & 0o002) === 0) return;
  const users = foreign === undefined ? 'all users' : `user ${foreign.uid}`;
  throw fileError(path, undefined, `can be changed by ${users}; use one that only you can change`);
}

/** For content that is stored as it is. */
export function readBytes(path: string, field?: string): Uint8Array {
  try {
    return path === '-' ? readStandardInput() : readFileSync(path);
  } catch (cause) {
    throw unreadable(path, field, cause);
  }
}

/** A pipe stops blocking once any program has opened it as a stream, as `process.stdin` does. */
function readStandardInput(): Uint8Array {
  const pieces: Uint8Array[] = [];
  for (const piece = Buffer.alloc(65_536); ;) {
    try {
      const size = readSync(0, piece);
      if (size === 0) return Buffer.concat(pieces);
      pieces.push(Buffer.from(piece.subarray(0, size)));
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'EAGAIN') throw thrown;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    }
  }
}

/** For large binary files. */
export async function* readPieces(path: string, field?: string): AsyncGenerator<Uint8Array> {
  try {
    yield* path === '-' ? process.stdin : createReadStream(path);
  } catch (cause) {
    throw unreadable(path, field, cause);
  }
}

/**
 * UTF-8, or UTF-16 with a byte-order mark. All line ends become `\n`. Only comments may be in
 * another encoding.
 */
export function readText(path: string, field?: string): string {
  return decode(path, field, /(^|\s)[#;].*/);
}

function decode(path: string, field: string | undefined, comment?: RegExp): string {
  const bytes = readBytes(path, field);
  const text = decodeText(bytes);
  const isValid = succeeds(() => decodeText(bytes, { fatal: true }));
  // UTF-16 without a byte-order mark is valid UTF-8 with many zeros.
  const isDamaged = (line: string): boolean =>
    line.includes('\0') || (!isValid && line.replace(comment ?? '', '').includes('\ufffd'));
  const at = text.split('\n').findIndex(isDamaged);
  if (at < 0) return text;
  throw fileError(path, field, `is not UTF-8 in line ${at + 1}; save it as UTF-8`);
}

/** A file with one key or token, without white space and quotes around it. Empty if the file is. */
export function readValue(path: string, field?: string): string {
  return plainValue(readText(path, field));
}

/** The only line of the file. Spaces and quotes are part of a password. */
export function readPassword(path: string, field?: string): string {
  const lines = decode(path, field).split('\n');
  const [password, ...others] = lines.filter((line) => line.trim() !== '');
  if (password === undefined) throw fileError(path, field, 'is empty');
  if (others.length > 0) {
    throw fileError(path, field, 'must contain only the password, in one line');
  }
  return password;
}

/** 32 bytes in base64, the key of an encrypted log. */
export function readKey(path: string, field?: string): Uint8Array {
  const text = readValue(path, field);
  const key = new Uint8Array(Buffer.from(text, 'base64'));
  if (key.length === 32) return key;
  const reason = 'is not a key of 32 bytes in base64, as from `openssl rand -base64 32`';
  throw fileError(path, field, reason);
}

export function readJson(path: string, field?: string): unknown {
  const text = decode(path, field);
  if (text.trim() === '') throw fileError(path, field, 'is empty');
  try {
    return JSON.parse(text);
  } catch (thrown) {
    const position = /position (\d+)/.exec((thrown as Error).message)?.[1];
    const line = text.slice(0, Number(position)).split('\n').length;
    const place = position === undefined ? '' : ` in line ${line}`;
    throw fileError(path, field, `is not valid JSON${place}`);
  }
}
