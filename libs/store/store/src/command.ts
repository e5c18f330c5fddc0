// The format of a log entry: one version byte, then UTF-8 JSON. With the version, later releases can read older
// entries. Commands are validated before they are proposed.

import { type StoreCommand } from './types';

export const commandVersion = 1;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });

/** `requests`: each as JSON. */
export function encodeCommandOf(at: number, requests: readonly string[]): Uint8Array {
  return encodeText(`{"at":${at},"requests":[${requests.join(',')}]}`);
}

/** Throws on an unknown version: skipping the entry would make this replica's state differ from the others'. */
export function decodeCommand(bytes: Uint8Array): StoreCommand {
  if (bytes[0] !== commandVersion) {
    throw new Error(
      `store: version ${bytes[0]} is not supported: this release reads version ${commandVersion}`,
    );
  }
  return JSON.parse(decoder.decode(bytes.subarray(1))) as StoreCommand;
}

function encodeText(text: string): Uint8Array {
  const json = encoder.encode(text);
  const bytes = new Uint8Array(json.length + 1);
  bytes[0] = commandVersion;
  bytes.set(json, 1);
  return bytes;
}
