// Request counts of one endpoint, in the format of NATS' services protocol. The latency includes sending the reply.

export class EndpointStats {
  #requests = 0;
  #errors = 0;
  #lastError = '';
  #processingMs = 0;

  count(elapsedMs: number, error?: string): void {
    this.#requests += 1;
    this.#processingMs += elapsedMs;
    if (error === undefined) return;
    this.#errors += 1;
    this.#lastError = error;
  }

  /** Times are in nanoseconds, as the protocol requires. */
  counts(): object {
    const nanoseconds = Math.round(this.#processingMs * 1e6);
    return {
      num_requests: this.#requests,
      num_errors: this.#errors,
      last_error: this.#lastError,
      processing_time: nanoseconds,
      average_processing_time: this.#requests === 0 ? 0 : Math.round(nanoseconds / this.#requests),
    };
  }
}
