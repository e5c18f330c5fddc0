// The step of a path whose source has started beside a second copy of its target (P16). Pure.

import { containerNameOf, copyOf, withheldOf } from '@skein/share';
import type { EndpointEntry } from '../state/entries';
import { step, type Step } from './step';

export function copySteps(
  sources: readonly EndpointEntry[],
  targets: readonly EndpointEntry[],
): Step[] {
  const services = new Set(targets.flatMap((target) => copyOf(target)?.of ?? []));
  return sources.flatMap((source) => {
    const service = withheldOf(source)?.find((name) => services.has(name));
    if (service === undefined) return [];
    const detail = `${containerNameOf(source)} on ${source.host} does not resolve ${service}, since it has started beside a second copy of it: \`skein doctor\` names the ways out`;
    return step('service', false, detail, { service });
  });
}
