// What a rootless Podman's plugin and the agent say to each other: one line of JSON each.

import * as z from 'zod';

export const socketName = 'agent.sock';

export const callSchema = z.strictObject({
  command: z.enum(['create', 'setup', 'teardown']),
  /** The same when the call is repeated, as after a restart of the agent. */
  id: z.string().regex(/^[0-9a-f]{10}$/),
  isRepeated: z.boolean(),
  /** What netavark has passed to the plugin. */
  input: z.string(),
});
export type RootlessCall = z.output<typeof callSchema>;

export interface RootlessAnswer {
  readonly exitCode: number;
  readonly body?: object | undefined;
}
