export { type Accepted, type BatchResult, Notifier, type SendOptions } from "./client.ts";
export { MaybeStoredError, NotifierError, RejectedError, UnavailableError } from "./errors.ts";
export { VerificationError, verifyEvents } from "./events.ts";
export type { Attachment, BatchItem, Cancellation, Message, MessageTypes, To } from "./message.ts";
export type { Outbox, Transaction } from "./outbox.ts";
export type { CallOptions, NotifierOptions } from "./transport.ts";
export type * as Wire from "./wire.ts";
export type { Delivery, Event, EventPage, Notification, Suppression } from "./wire.ts";
