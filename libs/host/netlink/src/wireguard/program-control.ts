// Reads and sets a device of wireguard-go through its control socket (https://www.wireguard.com/xplatform/).

import { createPrivateKey, createPublicKey } from 'node:crypto';
import { connect } from 'node:net';
import { append } from '@skein/basics';
import type { Libc } from '../libc';
import {
  endpointText,
  type Control,
  type DeviceSettings,
  type DeviceState,
  type PeerSettings,
  type PeerState,
} from './control';

/** A program that is silent for this long hangs. */
export const answerLimitMs = 10_000;
const tickMs = 1_000;
/** What precedes an X25519 key in PKCS #8. */
const pkcs8Head = '302e020100300506032b656e04220420';

export class ProgramControl implements Control {
  constructor(
    private readonly libc: Libc,
    private readonly socket: string,
  ) {}

  async get(): Promise<DeviceState> {
    const [own = '', ...peers] = (await this.#ask(['get=1'])).split(/\n(?=public_key=)/);
    const [privateKey] = valuesIn(own).get('private_key') ?? [];
    return {
      publicKey: privateKey === undefined ? '' : publicKeyOf(privateKey),
      port: Number(valuesIn(own).get('listen_port')?.[0] ?? 0),
      peers: peers.map(parsePeer),
    };
  }

  async set({ privateKey, port, peers = [] }: DeviceSettings): Promise<void> {
    await this.#ask([
      'set=1',
      ...(privateKey === undefined ? [] : [`private_key=${privateKey.toString('hex')}`]),
      ...(port === undefined ? [] : [`listen_port=${port}`]),
      ...peers.flatMap(linesOf),
    ]);
  }

  /** Request and answer contain the private key, so no error may quote them. The answer is returned with a line break before it. */
  #ask(lines: readonly string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => reject(new Error(`wireguard-go: ${reason}`));
      const chunks: Buffer[] = [Buffer.from('\n')];
      const connection = connect(this.socket).end(`${lines.join('\n')}\n\n`);
      // Counts ticks: while the whole machine stalls, the program cannot answer, and must not be replaced for that.
      let silentMs = 0;
      const ticks = setInterval(() => {
        if ((silentMs += tickMs) >= answerLimitMs) connection.destroy();
      }, tickMs);
      connection.on('data', (chunk: Buffer) => {
        silentMs = 0;
        chunks.push(chunk);
      });
      connection.on('error', ({ message }) => fail(message));
      connection.on('close', () => {
        clearInterval(ticks);
        const answer = Buffer.concat(chunks).toString('latin1');
        const [, errno] = /\nerrno=-?(\d+)\n\n/.exec(answer) ?? [];
        if (errno === '0') resolve(answer);
        else fail(errno === undefined ? 'no answer' : this.libc.strerror(Number(errno)));
      });
    });
  }
}

function linesOf(peer: PeerSettings): string[] {
  const { publicKey, isRemoved, replacesAllowed, endpoint, keepaliveSeconds, allowed = [] } = peer;
  const lines = [`public_key=${publicKey.toString('hex')}`];
  if (isRemoved) lines.push('remove=true');
  if (replacesAllowed) lines.push('replace_allowed_ips=true');
  if (endpoint !== undefined) lines.push(`endpoint=${endpointText(endpoint)}`);
  if (keepaliveSeconds !== undefined)
    lines.push(`persistent_keepalive_interval=${keepaliveSeconds}`);
  return lines.concat(allowed.map(([ip, length]) => `allowed_ip=${ip}/${length}`));
}

function valuesIn(lines: string): Map<string, string[]> {
  const values = new Map<string, string[]>();
  for (const [, name = '', value = ''] of lines.matchAll(/^(\w+)=(.*)$/gm)) {
    append(values, name, value);
  }
  return values;
}

function parsePeer(lines: string): PeerState {
  const values = valuesIn(lines);
  const number = (name: string): number => Number(values.get(name)?.[0] ?? 0);
  const [endpoint] = values.get('endpoint') ?? [];
  return {
    publicKey: Buffer.from(values.get('public_key')?.[0] ?? '', 'hex').toString('base64'),
    allowed: values.get('allowed_ip') ?? [],
    ...(endpoint !== undefined && { endpoint }),
    keepaliveSeconds: number('persistent_keepalive_interval'),
    lastHandshakeMs:
      number('last_handshake_time_sec') * 1_000 +
      Math.floor(number('last_handshake_time_nsec') / 1e6),
    receivedBytes: number('rx_bytes'),
    sentBytes: number('tx_bytes'),
  };
}

/** The program tells only its private key. */
function publicKeyOf(hex: string): string {
  const key = Buffer.from(pkcs8Head + hex, 'hex');
  const publicKey = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' }));
  return publicKey.export({ format: 'der', type: 'spki' }).subarray(-32).toString('base64');
}
