// A one-off container runs once beside a service, as for a migration. It has the rules of the
// service, and is no backend. Docker Compose labels those of `run` as such. This file finds the
// ones that lack the label. Pure.

import { composeLabel, composeLabelPrefix, isOneOff, oneOffLabel, projectOf } from '@skein/share';

type Labels = Readonly<Record<string, string>>;

const podmanComposeLabel = 'io.podman.compose.project';
const hookLabel = `${composeLabelPrefix}hook`;
/** `compose build` writes these into an image too. */
const sharedKeys = ['project', 'service', 'version'].map((key) => `${composeLabelPrefix}${key}`);

/** Whether the container is a step of Compose's `pre_start`, or has these labels from its image. */
export function mayBeStep(labels: Labels): boolean {
  const has = (key: string): boolean => Boolean(labels[`${composeLabelPrefix}${key}`]);
  if (has('container-number') || has('oneoff')) return false;
  // Some builds of Compose leave their version empty.
  return has('project') && has('service') && (has('hook') || has('version'));
}

/** Compose 5.3 does not label its steps as hooks. `ofImage` is null if the image is not known. */
export function isStep(labels: Labels, ofImage: Labels | null): boolean {
  if (!mayBeStep(labels)) return false;
  const ownKeys = [hookLabel, ...sharedKeys];
  if (ofImage === null) return labels[hookLabel] !== undefined;
  return ownKeys.some((key) => labels[key] !== ofImage[key]);
}

/** Returns the labels of a step with those that Compose leaves out. */
export function asOneOff(labels: Labels): Labels {
  return { [hookLabel]: 'pre_start', ...labels, [oneOffLabel]: 'True' };
}

/**
 * Adds the label to a container of `podman-compose run`, which only its name tells from a replica.
 */
export function withPodmanComposeRun(name: string, labels: Labels): Labels {
  const [, stem] = /^(.*)[-_]tmp\d+$/.exec(name) ?? [];
  const words = [projectOf({ labels }), composeLabel({ labels }, 'service')];
  const isRun =
    podmanComposeLabel in labels && ['_', '-'].some((joint) => words.join(joint) === stem);
  return isRun ? { ...labels, [oneOffLabel]: 'True' } : labels;
}

/** These get all aliases of their service. `docker compose run` gives them only on request. */
export function hasUnaskedAliases(labels: Labels): boolean {
  return isOneOff({ labels }) && (hookLabel in labels || podmanComposeLabel in labels);
}
