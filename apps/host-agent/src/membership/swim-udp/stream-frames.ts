// Frames on a TCP stream: a length of four bytes, then the frame.

/** Largest table that members exchange (memberlist's push-pull limit). */
export const maxStreamFrameBytes = 20 * 1_024 * 1_024;

export function withLength(frame: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(4 + frame.length);
  bytes.writeUInt32BE(frame.length, 0);
  bytes.set(frame, 4);
  return bytes;
}

/** Collects chunks until a frame is complete. */
export class FrameCollector {
  readonly #chunks: Buffer[] = [];
  #received = 0;

  /** The frame once it is complete, null before that. `tooLarge` if its length exceeds the limit. */
  add(chunk: Buffer): Buffer | 'tooLarge' | null {
    this.#chunks.push(chunk);
    this.#received += chunk.length;
    if (this.#received < 4) return null;
    // No chunk is empty, so the first four contain the length.
    const length = Buffer.concat(this.#chunks.slice(0, 4)).readUInt32BE(0);
    if (length > maxStreamFrameBytes) return 'tooLarge';
    if (this.#received < 4 + length) return null;
    return Buffer.concat(this.#chunks).subarray(4, 4 + length);
  }
}
