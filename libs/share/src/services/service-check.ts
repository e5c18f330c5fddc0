// The health check of a service as people type it, in a flag or a label: `tcp:5432`, `http:8000/health,interval=2s,failures=3`.

import { plainValue } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { serviceCheckSchema, type ServiceCheck } from './service-options';

/** Also `http://:8000/health`, `tcp 5432`, and a URL of `localhost`, as in the health checks of images. */
const target =
  /^(tcp|http)\s*[:\s]\s*(?:\/\/)?(?:(?:localhost|127\.0\.0\.1)(?=[:/]|$))?:?(\d+)?(\/(?!\/)[\x21-\x7e]*)?$/i;
/** A path may contain commas. */
const beforeSetting = /\s*[,;\s]\s*(?=[a-z]+\s*=)/i;
const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000 };
const settings: ReadonlyMap<string, keyof ServiceCheck> = new Map([
  ['interval', 'intervalMs'],
  ['timeout', 'timeoutMs'],
  ['failures', 'failures'],
  ['retries', 'failures'],
]);

/** Throws `invalid_request` for `field`. */
export function parseServiceCheck(text: string, field = 'check'): ServiceCheck {
  const fail = (reason: string): never => {
    throw new SkeinError('invalid_request', `Invalid health check '${text}': ${reason}`, { field });
  };
  const [first = '', ...rest] = plainValue(text).split(beforeSetting);
  const [, typed, port, path] = target.exec(first) ?? [];
  const type = typed?.toLowerCase();
  if (type === undefined) fail('expected tcp:PORT or http:PORT/PATH, such as http:8000/health');
  if (type === 'tcp' && path !== undefined) fail('only an HTTP check has a path');
  if (type === 'tcp' && port === undefined) fail('a TCP check needs a port, such as tcp:5432');
  const check: Record<string, unknown> = { type, port: Number(port ?? 80), ...(path && { path }) };
  for (const setting of rest) {
    const [name = '', value = ''] = setting.toLowerCase().split(/\s*=\s*/);
    const key = settings.get(name) ?? fail(`'${name}' is not interval, timeout or failures`);
    check[key] = key === 'failures' ? Number(value) : millisecondsOf(value);
    if (Number.isNaN(check[key]))
      fail(
        `${name} must be ${key === 'failures' ? 'a number' : 'a duration, such as 500ms or 2s'}`,
      );
  }
  const { data, error } = serviceCheckSchema.safeParse(check);
  const [issue] = error?.issues ?? [];
  return data ?? fail(`${String(issue?.path[0]).replace(/Ms$/, '')} is out of range`);
}

/** The text that `parseServiceCheck` reads. */
export function formatServiceCheck(check: ServiceCheck): string {
  const { type, port, path = '', intervalMs, timeoutMs, failures } = check;
  const duration = (ms: number): string => (ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`);
  return [
    `${type}:${port}${path}`,
    ...(intervalMs === undefined ? [] : [`interval=${duration(intervalMs)}`]),
    ...(timeoutMs === undefined ? [] : [`timeout=${duration(timeoutMs)}`]),
    ...(failures === undefined ? [] : [`failures=${failures}`]),
  ].join(',');
}

/** A plain number is in seconds. */
function millisecondsOf(text: string): number {
  const [, amount, unit = 's'] = /^(\d+(?:\.\d+)?)\s*(ms|s|m)?$/.exec(text) ?? [];
  return Math.round(Number(amount) * (unitsMs[unit] ?? NaN));
}
