// The internet of the edge's trial: the certificate authority Pebble, a name server and a visitor.

import { createInterface } from 'node:readline';
import { expect } from '@jest/globals';
import { internetAddress, provided, type Hosts } from '@skein/application';
import { home } from '../../support/skein-command';
import { signal, soon } from '../booted-hosts';

export const site = 'shop.example.com';
export const floatingAddress = '192.0.2.100';
export const acmeDirectory = `https://${internetAddress}:14000/dir`;
/** Caddy renews a certificate after two thirds of this time. */
export const certificateSeconds = 150;

const pebbleSettings = {
  listenAddress: `${internetAddress}:14000`,
  managementListenAddress: `${internetAddress}:15000`,
  certificate: 'roots/api.pem',
  privateKey: 'api.key',
  httpPort: 80,
  tlsPort: 443,
  certificateValidityPeriod: certificateSeconds,
};

/** Leaves the certificates that a client must trust in `$world/pebble/roots`. */
export async function startAuthority(hosts: Hosts): Promise<void> {
  hosts.serveNames(internetAddress, `${site}=${floatingAddress}`);
  await hosts.outside(
    `mkdir -p "$world/pebble/roots"; cd "$world/pebble"; echo "$1" >settings.json
     openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
       -addext subjectAltName=IP:${internetAddress} -keyout api.key -out roots/api.pem`,
    JSON.stringify({ pebble: pebbleSettings }),
  );
  // Pebble remembers no validation, so each renewal needs a challenge.
  hosts.startScript(
    `cd "$world/pebble"; export PEBBLE_AUTHZREUSE=0 PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0
     exec "$1" -config settings.json -dnsserver ${internetAddress}:53 >log 2>&1`,
    await provided('pebble', { home, signal }),
  );
  await soon(() =>
    hosts.outside(
      `cd "$world/pebble/roots"
       curl -fsS --noproxy '*' --cacert api.pem -o root.pem https://${internetAddress}:15000/roots/0`,
    ),
  );
}

export interface Visit {
  readonly startedAt: number;
  readonly tookMs: number;
  /** The address has moved to another host between the request's start and its end. */
  readonly spansMove: boolean;
  /** The serial number of the certificate, if the request has succeeded. */
  readonly serial?: string;
  readonly failure?: string;
}

/** More than the visitor sends during its timeout, so all earlier requests have ended by then. */
const settledVisits = 120;

export class Visitor {
  /** The requests that have ended. */
  readonly visits: Visit[] = [];

  /** The visitor ends with the hosts. */
  async start(hosts: Hosts): Promise<void> {
    const root = await hosts.outside('echo "$world/pebble/roots/root.pem"');
    const command = [process.execPath, hosts.file('visitor.mjs'), root, site, floatingAddress];
    createInterface(hosts.startOutside(command).stdout).on('line', (line) =>
      this.visits.push(JSON.parse(line) as Visit),
    );
  }

  /**
   * Runs the work, waits until the site has long been answering, and returns that time's requests.
   */
  async during(work: () => Promise<unknown>): Promise<Visit[]> {
    const startedAt = Date.now();
    await work();
    const { length } = this.visits;
    await soon(async () => {
      const latest = this.visits.slice(length).slice(-settledVisits);
      expect(latest.filter(({ failure }) => failure !== undefined)).toEqual([]);
      expect(latest.length).toBe(settledVisits);
    });
    return this.visits.filter((visit) => visit.startedAt >= startedAt);
  }
}

export const failuresOf = (visits: readonly Visit[]): Visit[] =>
  visits.filter(({ failure }) => failure !== undefined);

/** Tells how many requests have failed, and for how long requests failed or took over a second. */
export function summaryOf(visits: readonly Visit[]): string {
  const hit = visits.filter(({ failure, tookMs }) => failure !== undefined || tookMs > 1_000);
  const starts = hit.map(({ startedAt }) => startedAt);
  const outageMs = hit.length === 0 ? 0 : Math.max(...starts) - Math.min(...starts);
  const failed = failuresOf(visits);
  const reasons = [...new Set(failed.map(({ failure }) => failure))].join(', ');
  return `${failed.length} of ${visits.length} requests failed (${reasons}); ${hit.length} failed or waited, within ${outageMs} ms`;
}
