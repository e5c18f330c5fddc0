// A host's agent in a container that Compose has numbered: host agent-2 is the second container of the service `agent`, and stays
// it when the container is created again. The container is the host: its network is the underlay.
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promises as dns } from 'node:dns';
import { hostname, networkInterfaces } from 'node:os';
import { fileURLToPath } from 'node:url';

const { device, address } = Object.entries(networkInterfaces())
  .flatMap(([device, addresses]) => addresses.map((found) => ({ device, ...found })))
  .find(({ family, internal }) => family === 'IPv4' && !internal);

/** `deploy_agent_2.deploy_default`, or with hyphens: what the engine's resolver calls this address. */
async function numbered() {
  const reversed = address.split('.').reverse().join('.');
  const names = await dns.resolvePtr(`${reversed}.in-addr.arpa`).catch(() => []);
  const [, service, number] = /[_-]([a-z0-9]+)[_-](\d+)\./.exec(names[0] ?? '') ?? [];
  return number === undefined
    ? { name: hostname() }
    : { name: `${service}-${number}`, number: Number(number) };
}

/**
 * Adds an address that depends only on the number, from the range for test networks (RFC 2544).
 * Docker's addresses follow the order of the starts, and the registry refuses that of another host.
 */
function addFixedAddress(number) {
  const fixed = `198.18.${number >> 8}.${number & 255}`;
  execFileSync('ip', ['address', 'replace', `${fixed}/16`, 'dev', device]);
  return fixed;
}

const { SKEIN_HOST_ID: givenName } = process.env;
const { name, number } = givenName ? { name: givenName } : await numbered();
const defaults = {
  SKEIN_HOST_ID: name,
  SKEIN_HOST_NAME: name,
  SKEIN_VTEP: number === undefined ? address : addFixedAddress(number),
  SKEIN_IDENTITY_DIR: `/var/lib/skein/${name}`,
  // A container that starts has a kernel state of its own: nothing of what was programmed before is there.
  SKEIN_BOOT_ID: randomUUID(),
  // It may get another MAC address too, but Compose never runs one number twice.
  SKEIN_MACHINE_ID: name,
};
for (const [variable, value] of Object.entries(defaults)) process.env[variable] ||= value;
// A service starts by itself where it is the process's program.
const agent = new URL('../dist/host-agent.js', import.meta.url);
process.argv[1] = fileURLToPath(agent);
await import(agent.href);
