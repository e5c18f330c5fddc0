// What a rootless Podman's plugin and the agent say to each other: one line of JSON each.

export const socketName = 'agent.sock';

export interface RootlessCall {
  readonly command: 'create' | 'setup' | 'teardown';
  /** The same when the call is repeated, as after a restart of the agent. */
  readonly id: string;
  readonly isRepeated: boolean;
  /** What netavark has passed to the plugin. */
  readonly input: string;
}

export interface RootlessAnswer {
  readonly exitCode: number;
  readonly body?: object | undefined;
}
