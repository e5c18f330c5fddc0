// The proxy of the variable HTTPS_PROXY, through which a machine may join.

import { Agent } from 'node:https';
import { plainValue } from '@skein/basics';
import { hostAndPort } from '@skein/install';
import { sendRequest } from '@skein/machine';

const timeoutMs = 3_000;

/** As curl reads it. Undefined if it is not set. */
function givenProxy(): string | undefined {
  const given = plainValue(process.env['https_proxy'] || process.env['HTTPS_PROXY'] || '');
  return given === '' ? undefined : given.includes('://') ? given : `http://${given}`;
}

/** Undefined also for a value that Skein cannot use. */
export function usableProxy(): string | undefined {
  const url = URL.parse(givenProxy() ?? '');
  return url !== null && ['http:', 'https:'].includes(url.protocol) ? url.href : undefined;
}

/** Says why the proxy does not lead to port 443 of the manager, without the proxy's password. */
export async function proxyFault(manager: string): Promise<string | undefined> {
  if (givenProxy() === undefined) return undefined;
  const proxy = usableProxy();
  if (proxy === undefined) return 'HTTPS_PROXY is not a URL with http:// or https://';
  const agent = new Agent({ proxyEnv: { HTTPS_PROXY: proxy }, timeout: timeoutMs });
  const options = { agent, rejectUnauthorized: false, signal: AbortSignal.timeout(timeoutMs) };
  try {
    (await sendRequest(`https://${hostAndPort(manager, 443)}/healthz`, options)).destroy();
    return undefined;
  } catch (thrown) {
    const { statusCode, code } = thrown as { statusCode?: number; code?: string };
    const subject = `the proxy of HTTPS_PROXY, ${new URL(proxy).host},`;
    if (statusCode === 407) return `${subject} wants a valid user and password`;
    return `${subject} does not connect to port 443 there (${statusCode ?? code})`;
  }
}
