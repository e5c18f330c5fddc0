// One HTTP request. Browsers send it with `fetch`; programs in Node can pass another way to send it.

export interface HttpRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer> | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpReply {
  readonly status: number;
  header(name: string): string | undefined;
  text(): Promise<string>;
  /** The parts as they arrive, for streams. */
  readonly parts: AsyncIterable<Uint8Array>;
}

/** A proxy answers with these if its gateway is away. A gateway does if it is cut off. */
export const outageStatuses: readonly number[] = [502, 503, 504];

export type SendHttp = (url: string, request: HttpRequest) => Promise<HttpReply>;

export const sendWithFetch: SendHttp = async (url, { body, signal, ...request }) => {
  const response = await fetch(url, {
    ...request,
    // Otherwise a browser would send the cookies of other pages at this address.
    credentials: 'omit',
    ...(signal === undefined ? {} : { signal }),
    ...(body === undefined ? {} : { body }),
  });
  return {
    status: response.status,
    header: (name) => response.headers.get(name) ?? undefined,
    text: () => response.text(),
    parts: partsOf(response),
  };
};

/** Not every browser can iterate over the body itself. */
async function* partsOf({ body }: Response): AsyncGenerator<Uint8Array> {
  const reader = body?.getReader();
  for (;;) {
    const part = await reader?.read();
    if (part === undefined || part.done) return;
    yield part.value;
  }
}
