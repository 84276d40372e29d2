// Generated from api/openapi.json by "make generate". Do not edit.

export type AccountName = string | null;

export type RegisteredAt = string | Date | null;

export interface ApnsAddress {
  /** The hexadecimal device token (case-insensitive). */
  token: string;
  account?: AccountName | undefined;
  registered_at?: RegisteredAt | undefined;
}

export interface FcmAddress {
  /** The FCM registration token. */
  token: string;
  account?: AccountName | undefined;
  registered_at?: RegisteredAt | undefined;
}

/** The subscription's `p256dh` and `auth`. */
export interface WebPushAddressKeys {
  p256dh: string;
  auth: string;
}

/** The browser's `PushSubscription` as JSON. */
export interface WebPushAddress {
  /** The URL of the browser's subscription. */
  endpoint: string;
  /** The subscription's `p256dh` and `auth`. */
  keys: WebPushAddressKeys;
  /** Ignored. Accepted because browsers include it. */
  expirationTime?: number | null | undefined;
  account?: AccountName | undefined;
  registered_at?: RegisteredAt | undefined;
}

export interface EmailAddress {
  /** A single email address. Quoted local parts and internationalised domains are supported. */
  address: string;
  /** The display name. */
  name?: string | null | undefined;
  /** With any `to` or `cc`, every email shows the To and Cc lists, which never include a `bcc` address. Addresses without a role are listed under To. A mail server that takes its recipients from those headers sends duplicates. */
  role?: "to" | "cc" | "bcc" | null | undefined;
  account?: AccountName | undefined;
}

export interface SmsAddress {
  /** The phone number with its country code (E.164). Separators are ignored. */
  number: string;
  account?: AccountName | undefined;
  registered_at?: RegisteredAt | undefined;
}

export interface WebhookAddress {
  /** The destination URL. Must use HTTPS unless the account allows HTTP. */
  url: string;
  /** The name of a listed or derived signing secret, never its value. Two names separated by a space both sign. Defaults to `default`. */
  secret?: string | null | undefined;
}

export interface ExpoAddress {
  /** The Expo push token. */
  token: string;
  account?: AccountName | undefined;
  registered_at?: RegisteredAt | undefined;
}

/** The recipient's addresses by channel, at most 100 in total. Except for `webpush`, the server also accepts a string in place of an address object or of a list, as in `{"email": "ann@example.com"}`. The schema omits this short form, so that generated clients have simple types. At least one must be on a channel that the policy uses. Each distinct address gets one delivery. If equivalent addresses differ in `account`, `name` or `secret`, the most recently registered entry is used, or else the first. Null and empty addresses are skipped, and invalid addresses are rejected without contacting the provider; `ignored` lists both. The request fails only if no usable address remains. */
export interface Addresses {
  apns?: ReadonlyArray<ApnsAddress> | null | undefined;
  fcm?: ReadonlyArray<FcmAddress> | null | undefined;
  webpush?: ReadonlyArray<WebPushAddress> | null | undefined;
  email?: ReadonlyArray<EmailAddress> | null | undefined;
  sms?: ReadonlyArray<SmsAddress> | null | undefined;
  webhook?: ReadonlyArray<WebhookAddress> | null | undefined;
  expo?: ReadonlyArray<ExpoAddress> | null | undefined;
}

export type Datum = unknown;

export interface Attachment {
  /** The file name, without slashes, backslashes, control characters or `=?`. */
  filename: string;
  /** Any media type except `multipart/*` and `message/*`. */
  content_type: string;
  /** Makes the file an inline image: `logo` matches `cid:logo` in the HTML. */
  content_id?: string | null | undefined;
  /** The file in standard base64. */
  content: string;
}

/** A notification for one recipient. */
export interface NotificationRequest {
  /** The message type, which is the name of a policy. */
  type: string;
  /** Your ID for the recipient, used by frequency caps. Must not be blank. An integer is converted to a string. */
  recipient: string;
  /** The addresses by channel: at least one, and at most 100 in total. */
  to?: Addresses | undefined;
  /** The template variables, as declared in the policy. */
  data?: Record<string, Datum> | null | undefined;
  /** Selects the translation and formatting, such as `fr-CA` or `fr_CA.UTF-8`. */
  locale?: string | null | undefined;
  /** When to send, at most 400 days or half the type's `dedupe_window` ahead, whichever is longer. A past time means now. */
  send_at?: string | Date | null | undefined;
  /** No attempt starts after this time. The policy's `expires_after` sets both the default and the maximum. */
  expires_at?: string | Date | null | undefined;
  /** When your application created a message that waited in an outbox or queue. The policy's `expires_after` counts from then, or from a later `send_at`. A new message that has already expired is rejected. */
  created_at?: string | Date | null | undefined;
  /** Your ID for the object that the notification is about, such as `order-42`. Requires `version`. An integer is converted to a string. */
  entity?: string | null | undefined;
  /** The version of `entity`. Only the highest accepted version is sent; deliveries of the others end as `suppressed` with the reason `stale`. A string of digits is also accepted. */
  version?: number | null | undefined;
  /** Sends nothing, and stops this and all lower versions of `entity`, even those that arrive later. It takes no `to`, `data`, `send_at` or `attachments`, and never expires. */
  cancel?: boolean | null | undefined;
  /** Files to send with every email, within the policy's `attachments.max_bytes`. A replay keeps the first request's files. */
  attachments?: ReadonlyArray<Attachment> | null | undefined;
  /** The region that must store the notification. It defaults to the tenant's home, and must be the same on every retry. */
  home?: string | null | undefined;
  /** The recipient's time zone for dates and quiet hours, such as `Europe/Paris` or `+05:30`. An unknown zone is an error only if one of them needs it. */
  time_zone?: string | null | undefined;
  /** The idempotency key, as an alternative to the `Idempotency-Key` header. */
  key?: string | null | undefined;
}

export type Channel = "apns" | "fcm" | "webpush" | "email" | "sms" | "webhook" | "expo";

export type FanoutId = string;

export type State = "pending" | "sending" | "sent" | "delivered" | "rejected" | "unknown" | "suppressed" | "expired" | "dead" | "cancelled";

export type Reason = string;

/** Selects the deliveries that match all given fields. At least one field is required. `rejected` and `expired` deliveries are resolved or redriven only if `state` names that state. `suppressed` deliveries also require the `reason` `suppression`, `capped`, `not_allowed` or `gave_up`. */
export interface Filter {
  /** The message type. */
  type?: string | undefined;
  channel?: Channel | undefined;
  /** The name of a provider account in notifier.yaml. */
  account?: string | undefined;
  fanout?: FanoutId | undefined;
  state?: State | undefined;
  reason?: Reason | undefined;
  /** The recipient ID. */
  recipient?: string | undefined;
  /** The full address. */
  address?: string | undefined;
  /** The earliest acceptance time, inclusive. Without it, resolutions and redrives cover the deliveries that ended in the last seven days. Cancellations and the state `pending` have no default. */
  since?: string | Date | undefined;
  /** The latest acceptance time, exclusive. */
  until?: string | Date | undefined;
  /** Selects only the deliveries that ended before this time. Set it to the time of your review or dry run, so that later failures stay unchanged. It is invalid in a cancellation and with the state `pending`. */
  ended_until?: string | Date | undefined;
}

export type SuppressionCause = string;

export type ActionHome = string | null;

/** Exactly one of `address` and `recipient` is required. */
export interface SuppressionRequest {
  /** The full address to suppress. */
  address?: string | undefined;
  /** The recipient ID. All of the recipient's addresses are suppressed. */
  recipient?: string | undefined;
  /** Limits the suppression to one channel. */
  channel?: Channel | undefined;
  /** Limits the suppression to one message type. Without it, login codes and password resets are blocked too. */
  type?: string | null | undefined;
  /** `operator` (the default), `unsubscribe`, `stop`, `complaint` or, with `address`, `invalid_address`. */
  cause?: SuppressionCause | undefined;
  /** A note for the audit trail, such as a support ticket reference. */
  evidence?: string | null | undefined;
  home?: ActionHome | undefined;
}

export interface ErasureRequest {
  /** The ID of the recipient to erase. */
  recipient: string;
  /** The `next_cursor` of the previous response. */
  cursor?: string | undefined;
  /** Count the notifications and change nothing. */
  dry_run?: boolean | undefined;
  home?: ActionHome | undefined;
}

export type NotificationId = string;

export type DeliveryId = string;

export type Possibility = "duplicated" | "lost";

export type AttemptReason = string;

export interface Attempt {
  /** The fencing token. It increases with each attempt and may skip values. */
  fence: number;
  started_at: string | null;
  finished_at: string | null;
  /** The result of the attempt. Empty while it is in flight. */
  outcome: "" | "unknown" | "sent" | "rejected" | "invalid_address" | "not_sent";
  reason: AttemptReason;
  /** The status that the provider returned. */
  provider_status: string;
  /** The provider's message ID. */
  provider_id: string;
  /** The ID of the worker process that made the attempt. */
  worker: string;
  /** True if the result arrived after an outcome had already been recorded. */
  late: boolean;
  /** The account that the attempt used: the delivery's own, or its backup. */
  account: string;
}

export interface Receipt {
  /** The time of the event, or the time of receipt if the provider gave none. */
  at: string;
  state: State;
  reason: Reason;
  /** True if the recipient reported the message as spam. */
  complaint?: boolean;
  provider_status: string;
  provider_id: string;
  /** True if the receipt is from an account whose copy of the message failed, while another account's copy did not. Ignore it when you decide whether the message arrived. */
  overridden?: boolean;
}

export interface Act {
  at: string;
  act: "cancel" | "sent" | "not_sent" | "redrive";
  /** The name of the caller's API key. */
  by: string;
  why: string;
}

export interface ResendLink {
  at: string;
  /** The new delivery. Present only on the original. */
  resent_as?: DeliveryId;
  /** The original. Present only on the new delivery. */
  resend_of?: DeliveryId;
  /** The name of the operator's API key. */
  by: string;
  why: string;
}

export interface Delivery {
  id: DeliveryId;
  channel: Channel;
  account: string;
  /** The redacted address. */
  address: string;
  state: State;
  /** Why the delivery is waiting, or why it finished in its state. Later releases may add values, so handle an unknown one by the `state`. */
  reason: Reason;
  /** True if a pause holds the delivery, which is then `pending` with the reason `paused`, or `sending`. Omitted otherwise, as while it waits for its time, quiet hours, a cap or a retry. */
  paused?: boolean;
  /** The number of attempts that may have reached the recipient, including any in flight. */
  possible_effects: number;
  /** `duplicated`, `lost` or both, if a finished delivery may have been. */
  possibly?: Array<Possibility>;
  /** When the next attempt is due. A pending delivery with the reason `stale` has none, because a newer version has superseded it. */
  next_attempt_at: string | null;
  /** The ID that a device uses to replace an earlier message with this one. */
  collapse_id: string;
  /** What blocked the delivery, if known: a suppression's cause, `address_cap`, `country_cap` or `tenant_cap`. Later releases may add values. It is `stop` with the reason `invalid_address` if the number is valid but has opted out. */
  cause?: string;
  /** True if the address has the role `cc` or `bcc`. Omitted otherwise. */
  copy?: boolean;
  /** The step in a fallback route, counted from 1. Omitted if there is only one step. */
  hop?: number;
  /** True if the route continues unless a receipt reports this step as delivered. Omitted otherwise. */
  await_receipt?: boolean;
  /** The number of SMS segments. */
  segments?: number;
  /** All attempts, oldest first. */
  attempts: Array<Attempt>;
  /** Delivery receipts from the provider. */
  receipts?: Array<Receipt>;
  /** The audit trail of cancellations, resolutions and redrives. */
  acts?: Array<Act>;
  /** The resend that created this delivery, if any, and those that copied it, oldest first. */
  resends?: Array<ResendLink>;
  /** The original delivery, if a redrive created this one. */
  redrive_of?: DeliveryId;
  /** Whether the delivery can be redriven. Present only in responses to `resolveDelivery`. */
  redrivable?: boolean;
  /** The delivery that `redrive` created. Present only in responses to `resolveDelivery`. */
  redriven?: Delivery;
  /** True if this was a dry run and nothing changed. */
  dry_run?: boolean;
}

export interface AttachmentView {
  filename: string;
  content_type: string;
  content_id?: string;
  /** The size of the file in bytes. */
  size: number;
}

export interface Notification {
  id: NotificationId;
  key: string;
  type: string;
  recipient: string;
  /** `pending` until all deliveries have finished, then the most successful state among them. */
  state: State;
  /** The number of deliveries in each state. */
  counts: Record<string, number>;
  /** `claim_first` is at-most-once: a failure may lose the message. `send_first` is at-least-once: a failure may cause a duplicate. */
  order: "claim_first" | "send_first";
  /** The policy version that was active when the notification was accepted. */
  policy_version: string;
  accepted_at: string;
  /** Present only for scheduled notifications. */
  send_at?: string;
  expires_at: string;
  /** The number of replays received with the same idempotency key. */
  repeats: number;
  /** One delivery per address, plus any redrives. */
  deliveries: Array<Delivery>;
  /** Present only for a cancellation. Its one delivery has no address, and is `cancelled`, or `suppressed` with the reason `stale` if the entity has a higher version. */
  cancel?: boolean;
  /** The original delivery. Present only if this notification is a resend. */
  resend_of?: DeliveryId;
  /** True if this was a dry run, which stores nothing. For `sendNotification`, the IDs are then placeholders. */
  dry_run?: boolean;
  /** The rendered content of each delivery, in the order of `deliveries`. Present only in a dry run. */
  contents?: Array<unknown>;
  /** The files that are sent with the emails, if any. */
  attachments?: Array<AttachmentView>;
  /** The request fields that had no effect. Present only in the response to a send. */
  ignored?: Array<string>;
}

export type NextCursor = string;

export interface NotificationPage {
  notifications: Array<Notification>;
  next_cursor: NextCursor;
  /** The start of the search window. Absent for a lookup by `key`. Do not send it back when paging, because that excludes older unfinished notifications. */
  since?: string;
}

/** An RFC 9457 problem document. Use `code` to handle errors programmatically. */
export interface Problem {
  status: number;
  title: string;
  code: "key_required" | "invalid" | "unknown_field" | "unsupported_field" | "unknown_type" | "data_missing" | "template_failed" | "no_address" | "unauthenticated" | "forbidden" | "not_found" | "state_conflict" | "version_conflict" | "request_too_large" | "payload_too_large" | "cursor_expired" | "unsupported_media_type" | "key_reused" | "rate_limited" | "internal" | "ledger_unavailable" | "overloaded" | "key_busy" | "wrong_region";
  /** A human-readable explanation. Its wording may change between releases. */
  detail: string;
  /** The field, header or parameter that caused the error. */
  field?: string;
  /** The number of seconds to wait before retrying. */
  retry_after?: number;
  /** For `state_conflict`, the ID of the active suppression that prevents a redrive. */
  suppression?: string;
  /** If `send_at` is too far ahead, the time from which the request is accepted. */
  not_before?: string;
  /** If `created_at` is too old, the time at which the message expired. */
  expired_at?: string;
  /** For `forbidden`, the scope that the API key lacks. */
  scope?: "send" | "read" | "operate" | "events" | "metrics" | "support" | "export";
  /** The limit that was exceeded, in bytes, items or SMS segments. */
  limit?: number;
  /** For `wrong_region`, the name of the request's home region. */
  home?: string;
  /** For `wrong_region`, the base URL of the home region. */
  url?: string;
  /** For `payload_too_large`, the actual size. */
  size?: number;
  /** For `payload_too_large`, the channel whose limit was exceeded. */
  channel?: Channel;
  /** For `key_reused`, the original notification. */
  id?: NotificationId;
  /** For `key_reused`, the fields that differ from the original request. */
  differs?: Array<string>;
  /** For `state_conflict`, the current state of the delivery. */
  state?: State;
  /** For `state_conflict`, the reason for the current state. */
  reason?: Reason;
}

/** The result of one item. It has either `id` or `error`. */
export interface ItemResult {
  /** The HTTP status that a single send would have returned. Retry the item after 429 or 5xx. */
  status: number;
  id?: NotificationId;
  /** True if the idempotency key was already stored. */
  replayed?: boolean;
  /** The request fields that had no effect. */
  ignored?: Array<string>;
  error?: Problem;
}

/** One result per item, in request order. */
export interface BatchResponse {
  results: Array<ItemResult>;
}

/** An event reports that a delivery finished, or that its result changed afterwards. `key`, `recipient` and `address` are absent if the notification was erased or is past retention. */
export interface Event {
  /** The event's unique ID, which is also the cursor for the events that follow. */
  id: string;
  /** Numbers the tenant's events from 1, without gaps. */
  sequence: number;
  /** When the ledger recorded the change. */
  at: string;
  notification: NotificationId;
  delivery: DeliveryId;
  /** The message type. */
  type: string;
  channel: Channel;
  /** The account that was called, or the delivery's own if none was. */
  account: string;
  state: State;
  /** The delivery's reason, if it has one. */
  reason?: Reason;
  /** True if the recipient reported the message as spam. */
  complaint?: boolean;
  /** True if the recipient used the email's unsubscribe link, or the provider's. */
  unsubscribed?: boolean;
  /** The delivery's cause, if it has one. Later releases may add values. Keep an `invalid_address` whose cause is `stop`: the number is valid but has opted out. */
  cause?: string;
  /** The idempotency key. */
  key?: string;
  /** The delivery that a resend copied. */
  resend_of?: DeliveryId;
  /** For a resend, whose `key` is generated, the idempotency key of your original request while that is retained. */
  original_key?: string;
  recipient?: string;
  /** The full address, only if `reason` is `invalid_address` or `unsubscribed` is true. */
  address?: string;
}

export interface EventPage {
  events: Array<Event>;
  /** The `cursor` for the next request. It is never empty. */
  next_cursor: string;
  /** False if the page reached the current end of the feed. */
  has_more: boolean;
}

export interface CancelledDelivery {
  id: DeliveryId;
  channel: Channel;
  /** The redacted address. */
  address: string;
  result: "cancelled" | "too_late";
  state: State;
  reason: Reason;
  /** The number of attempts that may have reached the recipient. */
  possible_effects: number;
}

export interface Cancellation {
  id: NotificationId;
  cancelled: number;
  too_late: number;
  /** The number of cancelled deliveries that had replaced an unsent version of their entity, which is not sent either. Omitted if zero. */
  replaced?: number;
  deliveries: Array<CancelledDelivery>;
  /** True if this was a dry run and nothing changed. */
  dry_run?: boolean;
}

export interface CancellationCounts {
  cancelled: number;
  /** The number of deliveries that were in flight, or finished while the cancellation ran. It omits those sent before, and can be too low if more than 100,000 notifications match. */
  too_late: number;
  /** The number of cancelled deliveries that had replaced an unsent version of their entity, which is not sent either. Omitted if zero. */
  replaced?: number;
  next_cursor: NextCursor;
  /** True if this was a dry run and nothing changed. */
  dry_run?: boolean;
}

/** Contains either `address` or `recipient`. */
export interface Suppression {
  id: string;
  /** The redacted address. */
  address?: string;
  recipient?: string;
  /** An empty string matches all values. */
  channel: Channel | "";
  /** An empty string matches all values. */
  type: string;
  cause: SuppressionCause;
  evidence: string;
  /** Who created the suppression: an API key name, `provider` or `recipient`. */
  by: string;
  /** The creation time. */
  at: string;
  /** For `invalid_address`, the time from which the address is known to be invalid. Otherwise the creation time. */
  since: string;
  ended_at?: string;
  ended_by?: string;
  ended_why?: string;
  /** In lists, the delivery that caused an automatic suppression, until it is erased or past retention. */
  delivery?: DeliveryId;
  /** That delivery's recipient, unless the address was a cc or bcc. Only the address is blocked. */
  delivery_recipient?: string;
  /** On creation, the types with secret data, such as login codes, that the suppression blocks. Omitted if there are none. */
  blocks_secret_types?: Array<string>;
}

export interface SuppressionPage {
  suppressions: Array<Suppression>;
  next_cursor: NextCursor;
}

export interface Erasure {
  /** Notifications that this request erased. */
  erased: number;
  /** Notifications that cannot be erased until a provider call ends. */
  in_flight: number;
  dry_run?: boolean;
  /** Empty when the erasure is complete. */
  next_cursor: string;
  /** The `before-restore-…` directories beside a SQLite ledger, which may still hold the recipient's data. */
  replaced_ledgers?: Array<string>;
}
