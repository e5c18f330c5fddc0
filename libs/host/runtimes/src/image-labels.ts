// A container inherits the labels of its image, and runtimes do not tell the two apart. The labels
// that open something count only if the operator has written them.

import { ignoredImageLabel } from '@skein/share';
import * as z from 'zod';

type Labels = Readonly<Record<string, string>>;

const openingLabel = /^\s*skein\.(publish|allow[-_]address)\s*$/i;
const imageSchema = z
  .object({ Config: z.object({ Labels: z.record(z.string(), z.string()).nullish() }).nullish() })
  .nullable();
const maxImages = 256;

export class ImageLabels {
  /** By the id of the image. */
  readonly #known = new Map<string, Labels>();

  /** `inspect` resolves with null if the runtime no longer has the image. */
  constructor(private readonly inspect: (image: string) => Promise<unknown>) {}

  /** Returns a container's labels with a note in place of those that its image must not set. */
  async written(labels: Labels, image: string | undefined): Promise<Record<string, string>> {
    const opening = Object.keys(labels).filter((key) => openingLabel.test(key));
    const ofImage = opening.length > 0 && image ? await this.#labelsOf(image) : {};
    const inherited = opening.filter((key) => ofImage[key] === labels[key]);
    if (inherited.length === 0) return labels;
    const kept = Object.entries(labels).filter(([key]) => !inherited.includes(key));
    return { ...Object.fromEntries(kept), [ignoredImageLabel]: inherited.join(' and ') };
  }

  async #labelsOf(image: string): Promise<Labels> {
    const labels =
      this.#known.get(image) ?? imageSchema.parse(await this.inspect(image))?.Config?.Labels ?? {};
    if (this.#known.size >= maxImages) this.#known.clear();
    this.#known.set(image, labels);
    return labels;
  }
}
