// The events of the list of containers. Pure. Proxies read the whole list again after `start` and `die`, and only some of them after other
// events. So there are just these two: a container has entered the list or has changed in it, or it has left the list.

import type { Container, ContainerChange } from './catalog';
import { summaryJson } from './docker-objects';

export interface ContainerEvent {
  readonly action: 'start' | 'die';
  readonly container: Container;
  readonly atMs: number;
}

export interface Subscriber {
  /** Undefined: from now on. */
  readonly sinceMs: number | undefined;
  readonly wants: (event: ContainerEvent) => boolean;
  readonly send: (line: string) => void;
}

/** As many as Docker keeps. */
const keptEvents = 256;
/** Longer than a proxy takes to list and inspect thousands of containers. */
const recentMs = 10_000;

export class Events {
  readonly #kept: ContainerEvent[] = [];
  readonly #subscribers = new Set<Subscriber>();

  publish(changes: readonly ContainerChange[], atMs: number): void {
    for (const change of changes) {
      const event = eventOf(change, atMs);
      if (event === undefined) continue;
      if (this.#kept.push(event) > keptEvents) this.#kept.shift();
      for (const { wants, send } of this.#subscribers) if (wants(event)) send(lineOf(event));
    }
  }

  /**
   * Traefik subscribes only after it has read the list, and would never hear of a change in between. So a new subscriber also gets the
   * last event if that is recent. Returns a function that ends the subscription.
   */
  subscribe(subscriber: Subscriber, nowMs: number): () => void {
    const { sinceMs, wants, send } = subscriber;
    const missed = this.#kept.filter(
      (event) => event.atMs >= (sinceMs ?? nowMs - recentMs) && wants(event),
    );
    for (const event of sinceMs === undefined ? missed.slice(-1) : missed) send(lineOf(event));
    this.#subscribers.add(subscriber);
    return () => void this.#subscribers.delete(subscriber);
  }
}

function eventOf(change: ContainerChange, atMs: number): ContainerEvent | undefined {
  const [before, after] = [change.before, change.after].map((container) =>
    container?.reason === undefined ? container : undefined,
  );
  if (after === undefined) return before && { action: 'die', container: before, atMs };
  if (before !== undefined && shownOf(before) === shownOf(after)) return undefined;
  return { action: 'start', container: after, atMs };
}

function shownOf(container: Container): string {
  return summaryJson(container) + JSON.stringify(container.env);
}

/** `status`, `id` and `from` are for clients of API versions before 1.22. */
function lineOf({ action, container, atMs }: ContainerEvent): string {
  const { id, name, image, labels } = container;
  const event = {
    status: action,
    id,
    from: image,
    Type: 'container',
    Action: action,
    Actor: { ID: id, Attributes: { ...labels, image, name } },
    scope: 'local',
    time: Math.floor(atMs / 1_000),
    timeNano: Math.floor(atMs) * 1_000_000,
  };
  return `${JSON.stringify(event)}\n`;
}
