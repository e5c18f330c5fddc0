// A container inherits the labels of its image, and runtimes do not tell the two apart. The labels
// that open something count only if the operator has written them, and those of Compose only if
// Compose has.

import { composeLabelPrefix, ignoredImageLabel } from '@skein/share';
import * as z from 'zod';
import { asOneOff, mayBeStep, isStep } from './one-offs';

type Labels = Readonly<Record<string, string>>;

const openingLabel = /^\s*skein\.(publish|allow[-_]address)\s*$/i;
/** Docker Compose sets it to the id of the container's image, and no image has its own id. */
const imageLabel = `${composeLabelPrefix}image`;
const imageSchema = z
  .object({ Config: z.object({ Labels: z.record(z.string(), z.string()).nullish() }).nullish() })
  .nullable();
const maxImages = 256;

export class ImageLabels {
  /** By the id of the image. */
  readonly #known = new Map<string, Labels | null>();

  /** `inspect` resolves with null if the runtime no longer has the image. */
  constructor(private readonly inspect: (image: string) => Promise<unknown>) {}

  /** Returns a container's labels with a note in place of those that its image must not set. */
  async written(given: Labels, image: string | undefined): Promise<Labels> {
    const opening = Object.keys(given).filter((key) => openingLabel.test(key));
    const mayBeCommitted = imageLabel in given && given[imageLabel] !== image;
    const isImageNeeded = opening.length > 0 || mayBeCommitted || mayBeStep(given);
    const ofImage = isImageNeeded && image ? await this.#labelsOf(image) : null;
    const isCommitted = mayBeCommitted && ofImage?.[imageLabel] === given[imageLabel];
    const own = isCommitted ? withoutCompose(given) : given;
    const labels = isStep(own, ofImage) ? asOneOff(own) : own;
    const inherited = opening.filter((key) => ofImage?.[key] === labels[key]);
    if (inherited.length === 0) return labels;
    const kept = Object.entries(labels).filter(([key]) => !inherited.includes(key));
    return { ...Object.fromEntries(kept), [ignoredImageLabel]: inherited.join(' and ') };
  }

  /** Returns null if the image is gone. */
  async #labelsOf(image: string): Promise<Labels | null> {
    const known = this.#known.get(image);
    if (known !== undefined) return known;
    const found = imageSchema.parse(await this.inspect(image));
    const labels = found && (found.Config?.Labels ?? {});
    if (this.#known.size >= maxImages) this.#known.clear();
    this.#known.set(image, labels);
    return labels;
  }
}

/** `docker commit` leaves all labels of Compose in the image. */
function withoutCompose(labels: Labels): Labels {
  const all = Object.entries(labels);
  return Object.fromEntries(all.filter(([key]) => !key.startsWith(composeLabelPrefix)));
}
