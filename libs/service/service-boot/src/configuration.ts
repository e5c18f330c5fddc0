// Reads the configuration from environment variables and reports all errors at once. The variable of a field
// `dataDir` is SKEIN_DATA_DIR; variables with a standard name keep it. Services read the environment only here.

import { settingNames } from '@skein/machine';
import { defaultConnectTimeoutMs } from '@skein/messaging';
import { parseEtcdAddress, plainValue } from '@skein/basics';
import * as z from 'zod';

export type Environment = Readonly<Record<string, string | undefined>>;
type Shape = Readonly<Record<string, z.ZodType>>;

export const environmentPrefix = 'SKEIN_';
/** Prefix of the names defined by OpenTelemetry. */
const standardPrefix = 'OTEL_';

/** The message has one line per error. */
export class ConfigurationError extends Error {
  readonly faults: readonly string[];

  constructor(faults: readonly string[]) {
    super(
      `The configuration has ${faults.length} fault(s):\n${faults.map((f) => `  ${f}`).join('\n')}`,
    );
    this.name = 'ConfigurationError';
    this.faults = faults;
  }
}

export function environmentName(field: string): string {
  if (field.startsWith(environmentPrefix) || field.startsWith(standardPrefix)) return field;
  return environmentPrefix + field.replace(/[A-Z]/g, '_$&').toUpperCase();
}

/** Passwords are not trimmed. */
const exactFields = ['natsPassword', 'storePassword'];

/** Empty variables count as absent, and so do those listed by `ignoredSettings`. Throws `ConfigurationError`. */
export function parseConfiguration<S extends z.ZodObject>(
  schema: S,
  environment: Environment,
): Readonly<z.output<S>> {
  const given = givenValues(schema, environment);
  for (const { path } of standardFaults(schema, given)) delete given[String(path[0])];
  const parsed = schema.safeParse(given);
  if (parsed.success) return Object.freeze(parsed.data);
  throw new ConfigurationError(parsed.error.issues.map(describeFault));
}

/**
 * One line for each `OTEL_…` setting with an unknown value. OpenTelemetry's specification requires a warning instead
 * of an error.
 */
export function ignoredSettings(schema: z.ZodObject, environment: Environment): string[] {
  return standardFaults(schema, givenValues(schema, environment)).map(describeFault);
}

/** One line for each `SKEIN_…` variable that no program knows. Not an error: Kubernetes sets such variables. */
export function unknownSettings(schema: z.ZodObject, environment: Environment): string[] {
  const own = Object.keys(schema.shape as Shape).map(environmentName);
  const known = [...own, ...Object.values(settingNames).flat()];
  const isUnknown = (name: string) => name.startsWith(environmentPrefix) && !known.includes(name);
  const names = Object.keys(environment).filter(isUnknown);
  return names.map((name) => `${name}: unknown`);
}

function standardFaults(schema: z.ZodObject, given: object): z.core.$ZodIssue[] {
  const issues = schema.safeParse(given).error?.issues ?? [];
  return issues.filter(({ path }) => String(path[0]).startsWith(standardPrefix));
}

function givenValues(schema: z.ZodObject, environment: Environment): Record<string, string> {
  const fields = Object.keys(schema.shape as Shape);
  const given: Record<string, string> = {};
  for (const field of fields) {
    const text = environment[environmentName(field)] ?? '';
    const value = exactFields.includes(field) ? text.replace(/[\r\n]+$/, '') : plainValue(text);
    if (value !== '') given[field] = value;
  }
  return given;
}

function describeFault(issue: z.core.$ZodIssue): string {
  const [field, ...rest] = issue.path.map(String);
  const variable = field === undefined ? 'configuration' : environmentName(field);
  const place = rest.length === 0 ? variable : `${variable} (${rest.join('.')})`;
  const absent = issue.code === 'invalid_type' && issue.message.endsWith('received undefined');
  return absent ? `${place}: missing` : `${place}: ${issue.message}`;
}

/** Schema of a list such as `a,b,c`. */
export function commaList(): z.ZodType<string[], string | undefined> {
  return z
    .string()
    .optional()
    .transform((text) => (text ?? '').split(',').map(plainValue))
    .transform((items) => items.filter((item) => item !== ''));
}

/** Schema of one of several words, in any letter case. */
export function oneOf<const Words extends readonly string[]>(words: Words) {
  return z.string().toLowerCase().pipe(z.enum(words));
}

/** Schema of a decimal integer within bounds. */
export function wholeNumber(bounds: { min: number; max: number }): z.ZodType<number, string> {
  return z
    .string()
    .regex(/^-?\d+$/, 'expected a whole number')
    .transform(Number)
    .refine((n) => n >= bounds.min && n <= bounds.max, `expected ${bounds.min} to ${bounds.max}`);
}

function checkStore(text: string, context: z.RefinementCtx): void {
  try {
    parseEtcdAddress(text);
  } catch (thrown) {
    context.addIssue((thrown as Error).message);
  }
}

const traceSamplers = [
  'always_on',
  'always_off',
  'traceidratio',
  'parentbased_always_on',
  'parentbased_always_off',
  'parentbased_traceidratio',
] as const;

/** The settings of every service. */
export const commonSchema = z.object({
  natsUrl: commaList().transform((urls) => (urls.length > 0 ? urls : ['nats://127.0.0.1:4222'])),
  natsUser: z.string().optional(),
  natsPassword: z.string().optional(),
  /** File with the user's NATS credentials. Replaces user and password. */
  natsCreds: z.string().optional(),
  /** File with the certificate authority of the NATS servers. If set, only TLS connections are made. */
  natsCa: z.string().optional(),
  natsInbox: z.string().optional(),
  /** False for a host whose credential may not receive the requests to all services. */
  natsListed: z.stringbool().default(true),
  /** Address of an external etcd. Absent: the managers keep the store. */
  store: z.string().superRefine(checkStore).optional(),
  storeCa: z.string().optional(),
  storeCert: z.string().optional(),
  storeKey: z.string().optional(),
  storeUser: z.string().optional(),
  storePassword: z.string().optional(),
  storePasswordFile: z.string().optional(),
  natsConnectTimeoutMs: wholeNumber({ min: 100, max: 600_000 }).default(defaultConnectTimeoutMs),
  checkReplies: z.stringbool().default(false),
  logLevel: oneOf(['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'silent']).default('info'),
  /** Port for `/metrics` of this service. Absent: no metrics. 0: any free port. */
  metricsPort: wholeNumber({ min: 0, max: 65_535 }).optional(),
  metricsAddress: z.string().default('127.0.0.1'),
  exitWithParent: z.stringbool().default(false),
  /** Updated regularly while the service is healthy. Container health checks look at its age. */
  healthFile: z.string().optional(),
  readyFd: wholeNumber({ min: 1, max: 1_023 }).optional(),
  /**
   * Where traces are sent. Without an endpoint there are no traces. OpenTelemetry's packages read further `OTEL_…`
   * settings themselves.
   */
  OTEL_EXPORTER_OTLP_ENDPOINT: z.url({ protocol: /^https?$/ }).optional(),
  OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: z.url({ protocol: /^https?$/ }).optional(),
  OTEL_SERVICE_NAME: z.string().optional(),
  OTEL_SDK_DISABLED: z.stringbool({ truthy: ['true'], falsy: ['false'] }).default(false),
  OTEL_TRACES_EXPORTER: oneOf(['otlp', 'none']).default('otlp'),
  OTEL_TRACES_SAMPLER: oneOf(traceSamplers).default('parentbased_always_on'),
  /** The only supported protocol. */
  OTEL_EXPORTER_OTLP_PROTOCOL: oneOf(['http/protobuf']).default('http/protobuf'),
});
export type CommonConfiguration = Readonly<z.output<typeof commonSchema>>;

/** A variable that contains JSON. A further schema validates the content. */
export const jsonText = () =>
  z.string().transform((text, context): unknown => {
    try {
      return JSON.parse(text);
    } catch {
      context.addIssue({ code: 'custom', message: 'expected JSON' });
      return z.NEVER;
    }
  });
