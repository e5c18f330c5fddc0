// The checks of this machine before `init` and `join`. They change nothing.

import { existsSync } from 'node:fs';
import { installModules } from '@skein/dataplane';
import { SkeinError } from '@skein/errors';
import { isWorkerContainer } from '@skein/machine';
import { hostRoutes } from '@skein/netlink';
import { programCost } from '@skein/problems';
import { hasProgram, outputOf } from './programs';
import { refusedRules } from './rule-checks';
import type { Steps } from '../output/steps';

export function checkFailed(message: string, hint: string): SkeinError {
  return new SkeinError('host_check_failed', message, { hint });
}

export function demandRootAndSystemd(): void {
  if (process.getuid?.() !== 0) {
    const hint = 'Run it again with sudo.';
    throw new SkeinError('forbidden', 'This command must be run as root', { hint });
  }
  if (existsSync('/run/systemd/system') || isWorkerContainer()) return;
  const message = 'This machine does not run systemd';
  throw checkFailed(
    message,
    "A worker can run in a container instead. To try Skein here, use 'skein demo' or 'skein up'.",
  );
}

/** A command that tests each feature. Each command runs in a temporary network namespace. */
const kernelFeatures = {
  'network namespaces': 'true',
  bridges: 'ip link add name br0 type bridge',
  'veth devices': 'ip link add name veth0 type veth peer name veth1',
  VXLAN: 'ip link add name vxlan0 type vxlan id 1 dstport 4789',
};

const modulesHint = `${installModules}. Reboot if the kernel has been upgraded. In a container, Skein needs all privileges.`;

export async function checkKernel(steps: Steps): Promise<{ hasWireguard: boolean }> {
  const packages = { ip: 'iproute2', ss: 'iproute2', nft: 'nftables', unshare: 'util-linux' };
  for (const [program, name] of Object.entries(packages)) {
    if (await hasProgram(program)) continue;
    throw checkFailed(`The program ${program} is missing`, `Install the package ${name}.`);
  }
  for (const [feature, command] of Object.entries(kernelFeatures)) {
    if ((await outputOf('unshare', '--net', 'sh', '-c', command)) !== undefined) continue;
    throw checkFailed(`The kernel does not offer ${feature}`, modulesHint);
  }
  await checkRules(steps);
  const found = { hasWireguard: await checkWireguard(steps) };
  if (existsSync('/proc/sys/net/bridge')) return found;
  if ((await outputOf('modprobe', '--dry-run', 'br_netfilter')) !== undefined) return found;
  steps.warn(
    `The kernel lacks the module br_netfilter, which service addresses and policies need. ${installModules}`,
  );
  return found;
}

async function checkRules(steps: Steps): Promise<void> {
  for (const { feature, reason } of await refusedRules()) {
    if (feature !== undefined) {
      steps.warn(
        `This host cannot have ${feature}, because nftables refuses their rules (${reason})`,
      );
      continue;
    }
    const hint = reason.includes('syntax error')
      ? 'This release of Skein does not work with this release of nftables: upgrade Skein.'
      : modulesHint;
    throw checkFailed(`nftables refuses rules that every network needs (${reason})`, hint);
  }
}

async function checkWireguard(steps: Steps): Promise<boolean> {
  const add = ['ip', 'link', 'add', 'name', 'wg0', 'type', 'wireguard'];
  if ((await outputOf('unshare', '--net', ...add)) !== undefined) return true;
  const lack = 'The kernel lacks the module wireguard';
  const needs = `${lack}, which encrypted networks and hosts behind NAT need`;
  const [hasGo, hasTun] = [await hasProgram('wireguard-go'), existsSync('/dev/net/tun')];
  if (!hasGo) steps.warn(`${needs}: install it, or the package wireguard-go`);
  else if (!hasTun) steps.warn(`${needs}, and wireguard-go lacks /dev/net/tun`);
  else steps.warn(`${lack}, so encrypted networks will use ${programCost}`);
  return hasGo && hasTun;
}

/** Skein is younger. Certificates from such a clock would expire when it is corrected. */
const earliestYear = 2026;

export async function checkClock(steps: Steps, now = new Date()): Promise<void> {
  if (now.getUTCFullYear() < earliestYear) {
    const message = `The clock of this machine shows the year ${now.getUTCFullYear()}`;
    throw checkFailed(message, 'Set it, and let it follow a time server.');
  }
  const answer = await outputOf('timedatectl', 'show', '--property=NTPSynchronized', '--value');
  if (answer?.trim() !== 'no') return;
  steps.warn(
    'The clock is not synchronized, and credentials depend on it: let it follow a time server',
  );
}

/** The prefixes that this machine routes, without default routes. */
export async function routedPrefixes(): Promise<string[]> {
  return (await hostRoutes()) ?? [];
}
