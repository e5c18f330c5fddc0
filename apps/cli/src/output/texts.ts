// Texts that several commands print.

import { colors, time, type Output } from '@skein/cli-output';
import type { Cause, HostView } from '@skein/contracts';
import { authorText } from '@skein/gateway-client';

export { listed } from '@skein/basics';

export function warn(out: Output, text: string): void {
  out.note(`${colors.yellow('warning:')} ${text}`);
}

/** When a change was made, by whom if that is known, and with which request. */
export function causeText({ at, author, request }: Cause): string {
  return `${time(at)} by ${author ? `${authorText(author)}, request ` : ''}${request}`;
}

/** Undefined if there are no labels. */
export function labelsText(labels: Readonly<Record<string, string>> = {}): string | undefined {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
  return pairs.join(', ') || undefined;
}

/** Whether the hosts have a change. */
export function programmedText(behind: readonly string[]): string {
  return behind.length === 0 ? 'on all live hosts' : `not yet on ${behind.join(', ')}`;
}

/** Returns a line for each reason why a host lacks features: `host-access, ports: REASON`. */
export function lackTexts({ missingFeatures = {} }: Pick<HostView, 'missingFeatures'>): string[] {
  return [...new Set(Object.values(missingFeatures))].map((reason) => {
    const features = Object.keys(missingFeatures).filter(
      (name) => missingFeatures[name] === reason,
    );
    return `${features.sort().join(', ')}: ${reason}`;
  });
}
