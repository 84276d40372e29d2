import { type AnyRequest, type Cancellation, encode, type Message, type MessageTypes, rejection } from "./message.ts";

/** A Postgres connection in a transaction, such as a client of `pg`. A pool would write outside your transaction. */
export interface Transaction {
  query(text: string, values: string[]): PromiseLike<unknown>;
}

const INSERT = "INSERT INTO notifier_outbox (message) VALUES ($1::text::json)";
const MAX_MESSAGE_BYTES = 256 << 10;
const MAX_ATTACHMENT_BYTES = 10 << 20;

/**
 * Writes to the table `notifier_outbox`, whose committed rows `notifier relay` forwards. It validates only the
 * idempotency key and the size. A row that the server rejects ends as `dead`.
 */
export class Outbox<M extends MessageTypes = MessageTypes> {
  readonly #transaction: Transaction;

  constructor(transaction: Transaction) {
    this.#transaction = transaction;
  }

  /** Sends a message if the transaction commits. */
  send<T extends keyof M & string>(type: T, message: Message<M[T]>): Promise<void> {
    return this.#insert({ ...message, type });
  }

  /** Stops an entity's versions up to the given one if the transaction commits. */
  cancel(type: keyof M & string, cancellation: Cancellation): Promise<void> {
    return this.#insert({ ...cancellation, type, cancel: true });
  }

  async #insert(request: AnyRequest): Promise<void> {
    const { attachments = [], ...rest } = request;
    if (attachments.reduce((sum, file) => sum + file.content.length, 0) > MAX_ATTACHMENT_BYTES) {
      throw rejection("request_too_large", "attachments", `must have at most ${MAX_ATTACHMENT_BYTES} bytes in total`);
    }
    if (Buffer.byteLength(encode(rest)) > MAX_MESSAGE_BYTES) {
      throw rejection("request_too_large", "body", `must have at most ${MAX_MESSAGE_BYTES} bytes without attachments`);
    }
    await this.#transaction.query(INSERT, [encode(request)]);
  }
}
