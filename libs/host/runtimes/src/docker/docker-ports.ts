// The Docker plugin's ports to its machine. The simulation fills them with models.

import type { Time } from '@skein/basics';
import type { Sandboxes } from '../containers/sandboxes';
import type { NoteFile } from '../note-file';
import type { EngineConnection } from './engine-api';
import type { PluginStateFile } from './plugin-state-file';

/** Returns the body of the reply, or null for an unknown method. Never rejects. */
export type CallHandler = (method: string, body: string) => Promise<object | null>;

/** `connections`: null for as many as there are requests. */
export type ConnectToEngine = (connections?: null) => EngineConnection;

export interface DockerPorts {
  readonly createServer: (handler: CallHandler) => {
    start(): Promise<void>;
    stop(): Promise<void>;
  };
  /** Undefined if the engine's API is not used. */
  readonly connectToEngine: ConnectToEngine | undefined;
  readonly file: Pick<PluginStateFile, 'read' | 'write' | 'close'>;
  readonly noteFile: (name: string) => NoteFile;
  readonly sandboxes: Sandboxes;
  /** The id must be valid in keys and subjects. */
  readonly newEndpointId: () => string;
  readonly time: Time;
}

/** The proxy calls this method after it has refused calls of the engine in place of the agent. */
export const callsRefused = 'Proxy.CallsRefused';
