// Reads the gateway's event stream from an open reply. The caller resumes it after an interruption.

import type { HistoryEvent } from '@skein/contracts';
import { createParser } from 'eventsource-parser';
import type { HttpReply } from './http';

/** An event of the history. Events that are not committed, such as `kernel.repaired`, have no revision. */
export type StreamedEvent = Pick<HistoryEvent, 'type' | 'body'> & Partial<HistoryEvent>;

export interface ReceivedEvent {
  /** The revision after which the stream can be resumed. */
  readonly id: number | undefined;
  readonly event: StreamedEvent;
}

/** Yields for each part that arrives. A part without an event only shows that the gateway is alive. */
export async function* readEvents({ parts }: HttpReply): AsyncGenerator<readonly ReceivedEvent[]> {
  let received: ReceivedEvent[] = [];
  const parser = createParser({
    onEvent: ({ id, event, data }) => {
      // `cutoff`: this client was too slow, or its token has expired. The stream ends and must be resumed.
      if (event !== undefined) return;
      received.push({
        id: id === undefined ? undefined : Number(id),
        event: JSON.parse(data) as StreamedEvent,
      });
    },
  });
  const decoder = new TextDecoder();
  for await (const part of parts) {
    parser.feed(decoder.decode(part, { stream: true }));
    yield received;
    received = [];
  }
}
