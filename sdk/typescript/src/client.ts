import { setTimeout as sleep } from "node:timers/promises";
import { type BatchResult, sendBatch } from "./batch.ts";
import type { AnyRequest, BatchItem, Cancellation, Message, MessageTypes } from "./message.ts";
import { checkKey, encode, rejection } from "./message.ts";
import { Outbox, type Transaction } from "./outbox.ts";
import { type CallOptions, type NotifierOptions, type Request, Transport } from "./transport.ts";
import type * as Wire from "./wire.ts";

export type { BatchResult };

/** A stored notification. `replayed` is true if its key was stored before, possibly by an attempt of the same call. */
export interface Accepted extends Wire.Notification {
  replayed: boolean;
}

export interface SendOptions extends CallOptions {
  /** Waits up to this many milliseconds, at most 30,000, for the deliveries to finish. */
  wait?: number | undefined;
}

type SearchFilter = Omit<Wire.Filter, "ended_until">;
type SuppressionFilter = Partial<Pick<Wire.Suppression, "recipient" | "address" | "channel" | "type" | "cause">>;
type Counts = Required<Pick<Wire.CancellationCounts, "cancelled" | "too_late" | "replaced">>;

const EVENT_POLL_INTERVAL = 1_000;

/**
 * A client of one notifier server. Pass the type `Messages` from `notifier schema -ts` to have your requests checked.
 *
 * Calls retry network errors and the statuses 408, 429 and 5xx until their timeout. They fail with a `RejectedError`,
 * an `UnavailableError` or a `MaybeStoredError`.
 */
export class Notifier<M extends MessageTypes = MessageTypes> {
  readonly #transport: Transport;

  constructor(options: NotifierOptions = {}) {
    this.#transport = new Transport(options);
  }

  /** Resolves once the server has stored the message. Delivery happens later. */
  send<T extends keyof M & string>(type: T, message: Message<M[T]>, options: SendOptions = {}): Promise<Accepted> {
    return this.#submit({ ...message, type }, options);
  }

  /** Stops an entity's versions up to the given one. The `state` is `suppressed` if it has a higher version. */
  cancel(type: keyof M & string, cancellation: Cancellation, options: CallOptions = {}): Promise<Accepted> {
    return this.#submit({ ...cancellation, type, cancel: true }, options);
  }

  /** Sends any number of messages. Each is stored or fails on its own, so check every result. */
  async sendBatch(items: Iterable<BatchItem<M>>, options: CallOptions = {}): Promise<BatchResult[]> {
    return sendBatch(this.#transport, [...items] as AnyRequest[], this.#transport.deadline(options));
  }

  /** Returns the outbox of a transaction on your own database. It makes no request to the server. */
  outbox(transaction: Transaction): Outbox<M> {
    return new Outbox(transaction);
  }

  /** Returns a notification. An unknown ID is rejected with the code `not_found`. */
  get(id: string, options: CallOptions = {}): Promise<Wire.Notification> {
    return this.#call({ method: "GET", path: `/v1/notifications/${encodeURIComponent(id)}`, expect: "id" }, options);
  }

  /** Returns the notification with an idempotency key, or undefined if there is none. */
  async getByKey(key: string, options: CallOptions = {}): Promise<Wire.Notification | undefined> {
    checkKey(key);
    const request = { method: "GET", path: "/v1/notifications", query: { key }, expect: "notifications" } as const;
    return (await this.#call<Wire.NotificationPage>(request, options)).notifications[0];
  }

  /** Yields the matching notifications, newest first. */
  async *search(filter: SearchFilter, options: CallOptions = {}): AsyncGenerator<Wire.Notification> {
    const query = checkFilter(filter);
    for await (const page of this.#pages<Wire.NotificationPage>("GET", "/v1/notifications", query, options)) {
      yield* page.notifications;
    }
  }

  /** Cancels the unfinished deliveries of a notification that the server has already stored. */
  async cancelByKey(key: string, options: CallOptions = {}): Promise<Wire.Cancellation> {
    checkKey(key);
    const body = JSON.stringify({ key });
    return this.#call({ method: "POST", path: "/v1/cancellations", body, expect: "id" }, options);
  }

  /** Cancels the unfinished deliveries that match a filter, which must have a recipient, an address or a fan-out. */
  async cancelMatching(filter: SearchFilter, options: CallOptions = {}): Promise<Counts> {
    const total = { cancelled: 0, too_late: 0, replaced: 0 };
    const body = { filter: checkFilter(filter) };
    for await (const page of this.#pages<Wire.CancellationCounts>("POST", "/v1/cancellations", body, options)) {
      total.cancelled += page.cancelled;
      total.too_late += page.too_late;
      total.replaced += page.replaced ?? 0;
    }
    return total;
  }

  /**
   * Yields a page of events whenever the feed advances, until `signal` aborts. `cursor` is a page's `next_cursor`,
   * `"latest"`, or `""` for the oldest event. Store each `next_cursor` in the same transaction as the page's effects.
   */
  async *followEvents(cursor = "", { signal }: Pick<CallOptions, "signal"> = {}): AsyncGenerator<Wire.EventPage> {
    try {
      for (;;) {
        const request = {
          method: "GET",
          path: "/v1/events",
          query: { cursor, limit: 1000 },
          expect: "events",
        } as const;
        const page = await this.#call<Wire.EventPage>(request, { signal, timeout: Number.POSITIVE_INFINITY });
        if (page.next_cursor !== cursor) yield page;
        cursor = page.next_cursor;
        if (!page.has_more) await sleep(EVENT_POLL_INTERVAL, undefined, { signal });
      }
    } catch (error) {
      if (!signal?.aborted) throw error;
    }
  }

  /** Blocks messages to a recipient or an address. */
  suppress(suppression: Wire.SuppressionRequest, options: CallOptions = {}): Promise<Wire.Suppression> {
    const body = JSON.stringify(suppression);
    return this.#call({ method: "POST", path: "/v1/suppressions", body, expect: "id" }, options);
  }

  /** Ends a suppression. */
  unsuppress(id: string, options: CallOptions = {}): Promise<Wire.Suppression> {
    return this.#call({ method: "DELETE", path: `/v1/suppressions/${encodeURIComponent(id)}`, expect: "id" }, options);
  }

  /** Yields the matching active suppressions, newest first. */
  async *suppressions(filter: SuppressionFilter, options: CallOptions = {}): AsyncGenerator<Wire.Suppression> {
    const query = checkFilter(filter);
    for await (const page of this.#pages<Wire.SuppressionPage>("GET", "/v1/suppressions", query, options)) {
      yield* page.suppressions;
    }
  }

  /** Cancels and erases a recipient's notifications. Call it again later unless `in_flight` is 0. */
  async erase(
    erasure: Pick<Wire.ErasureRequest, "recipient" | "home">,
    options: CallOptions = {},
  ): Promise<Pick<Wire.Erasure, "erased" | "in_flight">> {
    const total = { erased: 0, in_flight: 0 };
    for await (const page of this.#pages<Wire.Erasure>("POST", "/v1/erasures", erasure, options)) {
      total.erased += page.erased;
      total.in_flight += page.in_flight;
    }
    return total;
  }

  async #submit(message: AnyRequest, { wait = 0, ...options }: SendOptions): Promise<Accepted> {
    const prefer = wait > 0 ? { prefer: `wait=${Math.ceil(wait / 1000)}` } : {};
    const { value, headers } = await this.#transport.call<Wire.Notification>(
      { method: "POST", path: "/v1/notifications", body: encode(message), headers: prefer, wait, expect: "id" },
      options,
    );
    return { ...value, replayed: headers["idempotent-replayed"] === "true" };
  }

  async #call<T>(request: Request<T>, options: CallOptions): Promise<T> {
    return (await this.#transport.call(request, options)).value;
  }

  /** Repeats a request with each page's cursor. `fields` is the query of a GET, or the body of a POST. */
  async *#pages<T extends { next_cursor: string }>(
    method: "GET" | "POST",
    path: string,
    fields: object,
    options: CallOptions,
  ): AsyncGenerator<T> {
    let cursor: string | undefined;
    do {
      const all = { ...fields, cursor };
      const input = method === "GET" ? { query: all } : { body: JSON.stringify(all) };
      const page = await this.#call<T>({ method, path, ...input, expect: "next_cursor" }, options);
      yield page;
      cursor = page.next_cursor;
    } while (cursor);
  }
}

/** Rejects an unset value, which would otherwise drop its condition and select other people's messages. */
function checkFilter(filter: object): object {
  for (const [name, value] of Object.entries(filter)) {
    if (!value) throw rejection("invalid", name, "must have a value; omit the field to select all");
  }
  return filter;
}
