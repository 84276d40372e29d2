import { type NotifierOptions, Transport } from "./transport.ts";
import type { Channel } from "./wire.ts";

/** A message as its recipient would see it. */
export interface InboxMessage {
  channel: Channel;
  address: string;
  type: string;
  delivery: string;
  time: string;
  /** An email's subject, or a push's title. */
  title?: string;
  /** An SMS, or an email's plain text. */
  text?: string;
  html?: string;
  /** An email's headers, by their names in lower case. */
  headers?: Record<string, string>;
  /** The file names of an email's attachments. */
  attachments?: string[];
  /** A push's text. */
  body?: string;
  /** The JSON of a push or a webhook. */
  payload?: unknown;
}

export interface InboxQuery {
  address?: string;
  type?: string;
  /** Waits up to this many milliseconds for the first matching message. */
  wait?: number;
}

/** Returns the matching messages in the inbox of `notifier dev`, oldest first. */
export async function readInbox(
  { wait = 0, ...filter }: InboxQuery = {},
  options: NotifierOptions = {},
): Promise<InboxMessage[]> {
  const query = { ...filter, wait: `${wait}ms` };
  const request = { method: "GET", path: "/_simulate/inbox", query, wait, expect: "length" } as const;
  return (await new Transport(options).call<InboxMessage[]>(request, { timeout: wait + 10_000 })).value;
}
