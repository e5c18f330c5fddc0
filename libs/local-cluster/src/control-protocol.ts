// The requests to the supervisor of a local cluster: one JSON object per line in each direction, over a Unix socket.

import * as z from 'zod';

export const runResultSchema = z.object({
  code: z.int().nullable(),
  signal: z.string().nullable(),
  stdout: z.string(),
  stderr: z.string(),
});
export type RunResult = z.output<typeof runResultSchema>;

export const processStatusSchema = z.object({
  name: z.string(),
  /** The pid in the cluster's own pid namespace. */
  pid: z.int().nullable(),
  running: z.boolean(),
  restarts: z.int(),
  residentKib: z.int(),
  /** Proportional set size: each shared page is divided by the number of its users. */
  proportionalKib: z.int(),
});
export type ProcessStatus = z.output<typeof processStatusSchema>;

const name = z
  .string()
  .regex(/^[a-z0-9][a-z0-9-]{0,62}$/, "expected a–z 0–9 -, at most 63, as in 'web-1'");
const managerId = z
  .string()
  .regex(/^[a-z0-9][a-z0-9-]{0,31}$/, "expected a–z 0–9 -, at most 32, as in 'm4'");
const argv = z.array(z.string()).min(1);

export const controlMethods = {
  status: {
    params: z.strictObject({}),
    result: z.object({ processes: z.array(processStatusSchema), containers: z.array(z.string()) }),
  },
  /** Kills the process with SIGKILL and doesn't restart it. */
  kill: { params: z.strictObject({ process: name }), result: z.void() },
  stop: { params: z.strictObject({ process: name }), result: z.void() },
  /** Sends a signal to a process if it runs. */
  signal: {
    params: z.strictObject({ process: name, signal: z.enum(['SIGSTOP', 'SIGCONT', 'SIGKILL']) }),
    result: z.object({ pid: z.int().nullable() }),
  },
  /** Kills a host's agent and removes everything that it created. The next `start` has this boot id. */
  rebootHost: { params: z.strictObject({ host: name }), result: z.object({ bootId: z.string() }) },
  /** Starts a stopped process and replies when it is ready. */
  start: { params: z.strictObject({ process: name }), result: z.void() },
  /** Starts a manager that joins the cluster, now and at each later start. No effect if it exists already. */
  addManager: { params: z.strictObject({ id: managerId }), result: z.void() },
  /** Stops a manager permanently and deletes its data. */
  removeManager: {
    params: z.strictObject({ id: managerId }),
    result: z.object({ removed: z.boolean() }),
  },
  /** The members of etcd, which can be reached through these sockets. With `program`, they are started beside the managers. */
  openEtcd: {
    params: z.strictObject({ program: z.string().optional() }),
    result: z.object({
      clusterId: z.string(),
      members: z.array(z.object({ id: z.string(), socket: z.string() })),
    }),
  },
  /** Restarts the services on the other store, now and at each later start, and stops the previous one. */
  changeStore: {
    params: z.strictObject({ store: z.enum(['managers', 'etcd']) }),
    result: z.void(),
  },
  addContainer: { params: z.strictObject({ name }), result: z.object({ netns: z.string() }) },
  removeContainer: { params: z.strictObject({ name }), result: z.void() },
  /** Sets the resolver used by programs in this container. */
  setNameserver: {
    params: z.strictObject({ container: name, address: z.string().regex(/^[0-9a-f.:]+$/) }),
    result: z.void(),
  },
  /** Runs a program and waits for it: in a container, in a named network namespace, or in the cluster's own. */
  run: {
    params: z.strictObject({
      container: name.optional(),
      netns: name.optional(),
      world: z.literal(true).optional(),
      argv,
      /** The name that `interrupt` uses. */
      tag: z.string().optional(),
      timeoutMs: z.int().max(600_000).default(30_000),
    }),
    result: runResultSchema,
  },
  interrupt: { params: z.strictObject({ tag: z.string() }), result: z.void() },
  /** Names of all network namespaces, to check that nothing else is left. */
  netnsList: { params: z.strictObject({}), result: z.object({ names: z.array(z.string()) }) },
  shutdown: { params: z.strictObject({}), result: z.void() },
} as const;

export type ControlMethod = keyof typeof controlMethods;
export type ControlParams<M extends ControlMethod> = z.input<(typeof controlMethods)[M]['params']>;
export type ParsedControlParams<M extends ControlMethod> = z.output<
  (typeof controlMethods)[M]['params']
>;
export type ControlResult<M extends ControlMethod> = z.output<(typeof controlMethods)[M]['result']>;

export type ControlHandlers = {
  [M in ControlMethod]: (params: ParsedControlParams<M>) => Promise<ControlResult<M>>;
};
