import { RejectedError } from "./errors.ts";
import type { Addresses, Channel, NotificationRequest, Attachment as WireAttachment } from "./wire.ts";

/** What a policy allows. `notifier schema -ts` prints one for each of your types, as the type `Messages`. */
export interface MessageType {
  data: object;
  channels: Channel;
  entity: "required" | "optional";
  attachments: "required" | "optional" | "forbidden";
}

export type MessageTypes = Record<string, MessageType>;

/** The addresses by channel. A string is short for a list of one address. */
export type To<C extends Channel = Channel> = {
  [K in C]?: Addresses[K] | (K extends "webpush" ? never : string);
};

export interface Attachment extends Omit<WireAttachment, "content"> {
  content: Uint8Array;
}

interface Identity {
  /** The idempotency key, such as `order-42/shipped`. It must be the same whenever this message is sent. */
  key: string;
  /** Your ID for the recipient. */
  recipient: string;
  /** The region that must store the message. */
  home?: string | undefined;
}

interface Versioned {
  /** Your ID for the object that the message is about, such as `booking-77`. */
  entity: string;
  /** Only the highest version of an entity is sent. */
  version: number | bigint;
}

type DataField<Data> = Record<string, never> extends Data ? { data?: Data | undefined } : { data: Data };

type EntityFields<Rule> = [Rule] extends ["required"] ? Versioned : Versioned | { entity?: never; version?: never };

type AttachmentsField<T extends MessageType> = [T["attachments"]] extends ["forbidden"]
  ? { attachments?: never }
  : [T["attachments"]] extends ["required"]
    ? { attachments: readonly Attachment[] } | WithoutEmail<T>
    : { attachments?: readonly Attachment[] | undefined };

/** Only emails carry attachments, so a message for a type's other channels needs none. */
type WithoutEmail<T extends MessageType> = [T["channels"]] extends ["email"]
  ? never
  : { to: { email?: undefined }; attachments?: never };

/** A request of one message type, such as `Message<Messages["invoice"]>`. */
export type Message<T extends MessageType = MessageType> = Identity &
  Pick<NotificationRequest, "locale" | "time_zone" | "send_at" | "expires_at" | "created_at"> & {
    to: To<T["channels"]>;
  } & DataField<T["data"]> &
  EntityFields<T["entity"]> &
  AttachmentsField<T>;

/** A version that sends nothing. It stops its own and all lower versions, even those that arrive later. */
export interface Cancellation extends Identity, Versioned {}

export type BatchItem<M extends MessageTypes = MessageTypes> = {
  [T in keyof M & string]: { type: T } & ((Message<M[T]> & { cancel?: never }) | (Cancellation & { cancel: true }));
}[keyof M & string];

/** The fields that all requests share, whatever their type. */
export interface AnyRequest extends Identity {
  type: string;
  cancel?: boolean;
  attachments?: readonly Attachment[] | undefined;
}

/** Returns the body of a send. It validates only the idempotency key, and leaves the rest to the server. */
export function encode(request: AnyRequest): string {
  checkKey(request.key);
  const attachments = request.attachments?.map((file) => ({ ...file, content: toBase64(file.content) }));
  return JSON.stringify({ ...request, attachments }, replaceValue);
}

export function checkKey(key: string): void {
  if (!key) throw rejection("key_required", "key", "the idempotency key is required");
  if (key.length > 255 || !/^[!-~]([ -~]*[!-~])?$/.test(key)) {
    throw rejection("invalid", "key", "must be 1 to 255 printable ASCII characters, with no leading or trailing space");
  }
}

/** Returns the error that the server would, for a request that is not worth sending. */
export function rejection(code: RejectedError["code"], field: string, detail: string): RejectedError {
  const [status, title] = code === "request_too_large" ? [413, "Content Too Large"] : [400, "Bad Request"];
  return new RejectedError({ status, title, code, field, detail });
}

function toBase64(content: Uint8Array): string {
  if (!(content instanceof Uint8Array)) throw rejection("invalid", "attachments", "content must be a Uint8Array");
  return content.toBase64();
}

/** Keeps a bigint's digits, and rejects what JSON would turn into null. An invalid send_at would otherwise mean now. */
function replaceValue(this: Record<string, unknown>, name: string, value: unknown): unknown {
  if (typeof value === "bigint") return JSON.rawJSON(String(value));
  if (value === null ? this[name] instanceof Date : typeof value === "number" && !Number.isFinite(value)) {
    throw rejection("invalid", name, "must be a valid date or a finite number");
  }
  return value;
}
