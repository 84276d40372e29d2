# Generated from api/openapi.json by "make generate". Do not edit.
"""The JSON objects of the HTTP API."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Literal, NotRequired, TypeAlias, TypedDict


AccountName: TypeAlias = str | None


RegisteredAt: TypeAlias = str | datetime | None


class ApnsAddress(TypedDict):
    token: str
    """The hexadecimal device token (case-insensitive)."""
    account: NotRequired[AccountName]
    registered_at: NotRequired[RegisteredAt]


class FcmAddress(TypedDict):
    token: str
    """The FCM registration token."""
    account: NotRequired[AccountName]
    registered_at: NotRequired[RegisteredAt]


class WebPushAddressKeys(TypedDict):
    """The subscription's `p256dh` and `auth`."""
    p256dh: str
    auth: str


class WebPushAddress(TypedDict):
    """The browser's `PushSubscription` as JSON."""
    endpoint: str
    """The URL of the browser's subscription."""
    keys: WebPushAddressKeys
    """The subscription's `p256dh` and `auth`."""
    expirationTime: NotRequired[float | None]
    """Ignored. Accepted because browsers include it."""
    account: NotRequired[AccountName]
    registered_at: NotRequired[RegisteredAt]


class EmailAddress(TypedDict):
    address: str
    """A single email address. Quoted local parts and internationalised domains are supported."""
    name: NotRequired[str | None]
    """The display name."""
    role: NotRequired[Literal["to", "cc", "bcc"] | None]
    """With any `to` or `cc`, every email shows the To and Cc lists, which never include a `bcc` address. Addresses without a role are listed under To. A mail server that takes its recipients from those headers sends duplicates."""
    account: NotRequired[AccountName]


class SmsAddress(TypedDict):
    number: str
    """The phone number with its country code (E.164). Separators are ignored."""
    account: NotRequired[AccountName]
    registered_at: NotRequired[RegisteredAt]


class WebhookAddress(TypedDict):
    url: str
    """The destination URL. Must use HTTPS unless the account allows HTTP."""
    secret: NotRequired[str | None]
    """The name of a listed or derived signing secret, never its value. Two names separated by a space both sign. Defaults to `default`."""


class ExpoAddress(TypedDict):
    token: str
    """The Expo push token."""
    account: NotRequired[AccountName]
    registered_at: NotRequired[RegisteredAt]


class Addresses(TypedDict):
    """The recipient's addresses by channel, at most 100 in total. Except for `webpush`, the server also accepts a string in place of an address object or of a list, as in `{\"email\": \"ann@example.com\"}`. The schema omits this short form, so that generated clients have simple types. At least one must be on a channel that the policy uses. Each distinct address gets one delivery. If equivalent addresses differ in `account`, `name` or `secret`, the most recently registered entry is used, or else the first. Null and empty addresses are skipped, and invalid addresses are rejected without contacting the provider; `ignored` lists both. The request fails only if no usable address remains."""
    apns: NotRequired[Sequence[ApnsAddress] | None]
    fcm: NotRequired[Sequence[FcmAddress] | None]
    webpush: NotRequired[Sequence[WebPushAddress] | None]
    email: NotRequired[Sequence[EmailAddress] | None]
    sms: NotRequired[Sequence[SmsAddress] | None]
    webhook: NotRequired[Sequence[WebhookAddress] | None]
    expo: NotRequired[Sequence[ExpoAddress] | None]


Datum: TypeAlias = object


class Attachment(TypedDict):
    filename: str
    """The file name, without slashes, backslashes, control characters or `=?`."""
    content_type: str
    """Any media type except `multipart/*` and `message/*`."""
    content_id: NotRequired[str | None]
    """Makes the file an inline image: `logo` matches `cid:logo` in the HTML."""
    content: str
    """The file in standard base64."""


class NotificationRequest(TypedDict):
    """A notification for one recipient."""
    type: str
    """The message type, which is the name of a policy."""
    recipient: str
    """Your ID for the recipient, used by frequency caps. Must not be blank. An integer is converted to a string."""
    to: NotRequired[Addresses]
    """The addresses by channel: at least one, and at most 100 in total."""
    data: NotRequired[Mapping[str, Datum] | None]
    """The template variables, as declared in the policy."""
    locale: NotRequired[str | None]
    """Selects the translation and formatting, such as `fr-CA` or `fr_CA.UTF-8`."""
    send_at: NotRequired[str | datetime | None]
    """When to send, at most 400 days or half the type's `dedupe_window` ahead, whichever is longer. A past time means now."""
    expires_at: NotRequired[str | datetime | None]
    """No attempt starts after this time. The policy's `expires_after` sets both the default and the maximum."""
    created_at: NotRequired[str | datetime | None]
    """When your application created a message that waited in an outbox or queue. The policy's `expires_after` counts from then, or from a later `send_at`. A new message that has already expired is rejected."""
    entity: NotRequired[str | None]
    """Your ID for the object that the notification is about, such as `order-42`. Requires `version`. An integer is converted to a string."""
    version: NotRequired[int | None]
    """The version of `entity`. Only the highest accepted version is sent; deliveries of the others end as `suppressed` with the reason `stale`. A string of digits is also accepted."""
    cancel: NotRequired[bool | None]
    """Sends nothing, and stops this and all lower versions of `entity`, even those that arrive later. It takes no `to`, `data`, `send_at` or `attachments`, and never expires."""
    attachments: NotRequired[Sequence[Attachment] | None]
    """Files to send with every email, within the policy's `attachments.max_bytes`. A replay keeps the first request's files."""
    home: NotRequired[str | None]
    """The region that must store the notification. It defaults to the tenant's home, and must be the same on every retry."""
    time_zone: NotRequired[str | None]
    """The recipient's time zone for dates and quiet hours, such as `Europe/Paris` or `+05:30`. An unknown zone is an error only if one of them needs it."""
    key: NotRequired[str | None]
    """The idempotency key, as an alternative to the `Idempotency-Key` header."""


Channel: TypeAlias = Literal["apns", "fcm", "webpush", "email", "sms", "webhook", "expo"]


FanoutId: TypeAlias = str


State: TypeAlias = Literal["pending", "sending", "sent", "delivered", "rejected", "unknown", "suppressed", "expired", "dead", "cancelled"]


Reason: TypeAlias = str


class Filter(TypedDict):
    """Selects the deliveries that match all given fields. At least one field is required. `rejected` and `expired` deliveries are resolved or redriven only if `state` names that state. `suppressed` deliveries also require the `reason` `suppression`, `capped`, `not_allowed` or `gave_up`."""
    type: NotRequired[str]
    """The message type."""
    channel: NotRequired[Channel]
    account: NotRequired[str]
    """The name of a provider account in notifier.yaml."""
    fanout: NotRequired[FanoutId]
    state: NotRequired[State]
    reason: NotRequired[Reason]
    recipient: NotRequired[str]
    """The recipient ID."""
    address: NotRequired[str]
    """The full address."""
    since: NotRequired[str | datetime]
    """The earliest acceptance time, inclusive. Without it, resolutions and redrives cover the deliveries that ended in the last seven days. Cancellations and the state `pending` have no default."""
    until: NotRequired[str | datetime]
    """The latest acceptance time, exclusive."""
    ended_until: NotRequired[str | datetime]
    """Selects only the deliveries that ended before this time. Set it to the time of your review or dry run, so that later failures stay unchanged. It is invalid in a cancellation and with the state `pending`."""


SuppressionCause: TypeAlias = str


ActionHome: TypeAlias = str | None


class SuppressionRequest(TypedDict):
    """Exactly one of `address` and `recipient` is required."""
    address: NotRequired[str]
    """The full address to suppress."""
    recipient: NotRequired[str]
    """The recipient ID. All of the recipient's addresses are suppressed."""
    channel: NotRequired[Channel]
    """Limits the suppression to one channel."""
    type: NotRequired[str | None]
    """Limits the suppression to one message type. Without it, login codes and password resets are blocked too."""
    cause: NotRequired[SuppressionCause]
    """`operator` (the default), `unsubscribe`, `stop`, `complaint` or, with `address`, `invalid_address`."""
    evidence: NotRequired[str | None]
    """A note for the audit trail, such as a support ticket reference."""
    home: NotRequired[ActionHome]


class ErasureRequest(TypedDict):
    recipient: str
    """The ID of the recipient to erase."""
    cursor: NotRequired[str]
    """The `next_cursor` of the previous response."""
    dry_run: NotRequired[bool]
    """Count the notifications and change nothing."""
    home: NotRequired[ActionHome]


NotificationId: TypeAlias = str


DeliveryId: TypeAlias = str


Possibility: TypeAlias = Literal["duplicated", "lost"]


AttemptReason: TypeAlias = str


class Attempt(TypedDict):
    fence: int
    """The fencing token. It increases with each attempt and may skip values."""
    started_at: str | None
    finished_at: str | None
    outcome: Literal["", "unknown", "sent", "rejected", "invalid_address", "not_sent"]
    """The result of the attempt. Empty while it is in flight."""
    reason: AttemptReason
    provider_status: str
    """The status that the provider returned."""
    provider_id: str
    """The provider's message ID."""
    worker: str
    """The ID of the worker process that made the attempt."""
    late: bool
    """True if the result arrived after an outcome had already been recorded."""
    account: str
    """The account that the attempt used: the delivery's own, or its backup."""


class Receipt(TypedDict):
    at: str
    """The time of the event, or the time of receipt if the provider gave none."""
    state: State
    reason: Reason
    complaint: NotRequired[bool]
    """True if the recipient reported the message as spam."""
    provider_status: str
    provider_id: str
    overridden: NotRequired[bool]
    """True if the receipt is from an account whose copy of the message failed, while another account's copy did not. Ignore it when you decide whether the message arrived."""


class Act(TypedDict):
    at: str
    act: Literal["cancel", "sent", "not_sent", "redrive"]
    by: str
    """The name of the caller's API key."""
    why: str


class ResendLink(TypedDict):
    at: str
    resent_as: NotRequired[DeliveryId]
    """The new delivery. Present only on the original."""
    resend_of: NotRequired[DeliveryId]
    """The original. Present only on the new delivery."""
    by: str
    """The name of the operator's API key."""
    why: str


class Delivery(TypedDict):
    id: DeliveryId
    channel: Channel
    account: str
    address: str
    """The redacted address."""
    state: State
    reason: Reason
    """Why the delivery is waiting, or why it finished in its state. Later releases may add values, so handle an unknown one by the `state`."""
    paused: NotRequired[bool]
    """True if a pause holds the delivery, which is then `pending` with the reason `paused`, or `sending`. Omitted otherwise, as while it waits for its time, quiet hours, a cap or a retry."""
    possible_effects: int
    """The number of attempts that may have reached the recipient, including any in flight."""
    possibly: NotRequired[list[Possibility]]
    """`duplicated`, `lost` or both, if a finished delivery may have been."""
    next_attempt_at: str | None
    """When the next attempt is due. A pending delivery with the reason `stale` has none, because a newer version has superseded it."""
    collapse_id: str
    """The ID that a device uses to replace an earlier message with this one."""
    cause: NotRequired[str]
    """What blocked the delivery, if known: a suppression's cause, `address_cap`, `country_cap` or `tenant_cap`. Later releases may add values. It is `stop` with the reason `invalid_address` if the number is valid but has opted out."""
    copy: NotRequired[bool]
    """True if the address has the role `cc` or `bcc`. Omitted otherwise."""
    hop: NotRequired[int]
    """The step in a fallback route, counted from 1. Omitted if there is only one step."""
    await_receipt: NotRequired[bool]
    """True if the route continues unless a receipt reports this step as delivered. Omitted otherwise."""
    segments: NotRequired[int]
    """The number of SMS segments."""
    attempts: list[Attempt]
    """All attempts, oldest first."""
    receipts: NotRequired[list[Receipt]]
    """Delivery receipts from the provider."""
    acts: NotRequired[list[Act]]
    """The audit trail of cancellations, resolutions and redrives."""
    resends: NotRequired[list[ResendLink]]
    """The resend that created this delivery, if any, and those that copied it, oldest first."""
    redrive_of: NotRequired[DeliveryId]
    """The original delivery, if a redrive created this one."""
    redrivable: NotRequired[bool]
    """Whether the delivery can be redriven. Present only in responses to `resolveDelivery`."""
    redriven: NotRequired[Delivery]
    """The delivery that `redrive` created. Present only in responses to `resolveDelivery`."""
    dry_run: NotRequired[bool]
    """True if this was a dry run and nothing changed."""


class AttachmentView(TypedDict):
    filename: str
    content_type: str
    content_id: NotRequired[str]
    size: int
    """The size of the file in bytes."""


class Notification(TypedDict):
    id: NotificationId
    key: str
    type: str
    recipient: str
    state: State
    """`pending` until all deliveries have finished, then the most successful state among them."""
    counts: dict[str, int]
    """The number of deliveries in each state."""
    order: Literal["claim_first", "send_first"]
    """`claim_first` is at-most-once: a failure may lose the message. `send_first` is at-least-once: a failure may cause a duplicate."""
    policy_version: str
    """The policy version that was active when the notification was accepted."""
    accepted_at: str
    send_at: NotRequired[str]
    """Present only for scheduled notifications."""
    expires_at: str
    repeats: int
    """The number of replays received with the same idempotency key."""
    deliveries: list[Delivery]
    """One delivery per address, plus any redrives."""
    cancel: NotRequired[bool]
    """Present only for a cancellation. Its one delivery has no address, and is `cancelled`, or `suppressed` with the reason `stale` if the entity has a higher version."""
    resend_of: NotRequired[DeliveryId]
    """The original delivery. Present only if this notification is a resend."""
    dry_run: NotRequired[bool]
    """True if this was a dry run, which stores nothing. For `sendNotification`, the IDs are then placeholders."""
    contents: NotRequired[list[object]]
    """The rendered content of each delivery, in the order of `deliveries`. Present only in a dry run."""
    attachments: NotRequired[list[AttachmentView]]
    """The files that are sent with the emails, if any."""
    ignored: NotRequired[list[str]]
    """The request fields that had no effect. Present only in the response to a send."""


NextCursor: TypeAlias = str


class NotificationPage(TypedDict):
    notifications: list[Notification]
    next_cursor: NextCursor
    since: NotRequired[str]
    """The start of the search window. Absent for a lookup by `key`. Do not send it back when paging, because that excludes older unfinished notifications."""


class Problem(TypedDict):
    """An RFC 9457 problem document. Use `code` to handle errors programmatically."""
    status: int
    title: str
    code: Literal["key_required", "invalid", "unknown_field", "unsupported_field", "unknown_type", "data_missing", "template_failed", "no_address", "unauthenticated", "forbidden", "not_found", "state_conflict", "version_conflict", "request_too_large", "payload_too_large", "cursor_expired", "unsupported_media_type", "key_reused", "rate_limited", "internal", "ledger_unavailable", "overloaded", "key_busy", "wrong_region"]
    detail: str
    """A human-readable explanation. Its wording may change between releases."""
    field: NotRequired[str]
    """The field, header or parameter that caused the error."""
    retry_after: NotRequired[int]
    """The number of seconds to wait before retrying."""
    suppression: NotRequired[str]
    """For `state_conflict`, the ID of the active suppression that prevents a redrive."""
    not_before: NotRequired[str]
    """If `send_at` is too far ahead, the time from which the request is accepted."""
    expired_at: NotRequired[str]
    """If `created_at` is too old, the time at which the message expired."""
    scope: NotRequired[Literal["send", "read", "operate", "events", "metrics", "support", "export"]]
    """For `forbidden`, the scope that the API key lacks."""
    limit: NotRequired[int]
    """The limit that was exceeded, in bytes, items or SMS segments."""
    home: NotRequired[str]
    """For `wrong_region`, the name of the request's home region."""
    url: NotRequired[str]
    """For `wrong_region`, the base URL of the home region."""
    size: NotRequired[int]
    """For `payload_too_large`, the actual size."""
    channel: NotRequired[Channel]
    """For `payload_too_large`, the channel whose limit was exceeded."""
    id: NotRequired[NotificationId]
    """For `key_reused`, the original notification."""
    differs: NotRequired[list[str]]
    """For `key_reused`, the fields that differ from the original request."""
    state: NotRequired[State]
    """For `state_conflict`, the current state of the delivery."""
    reason: NotRequired[Reason]
    """For `state_conflict`, the reason for the current state."""


class ItemResult(TypedDict):
    """The result of one item. It has either `id` or `error`."""
    status: int
    """The HTTP status that a single send would have returned. Retry the item after 429 or 5xx."""
    id: NotRequired[NotificationId]
    replayed: NotRequired[bool]
    """True if the idempotency key was already stored."""
    ignored: NotRequired[list[str]]
    """The request fields that had no effect."""
    error: NotRequired[Problem]


class BatchResponse(TypedDict):
    """One result per item, in request order."""
    results: list[ItemResult]


class Event(TypedDict):
    """An event reports that a delivery finished, or that its result changed afterwards. `key`, `recipient` and `address` are absent if the notification was erased or is past retention."""
    id: str
    """The event's unique ID, which is also the cursor for the events that follow."""
    sequence: int
    """Numbers the tenant's events from 1, without gaps."""
    at: str
    """When the ledger recorded the change."""
    notification: NotificationId
    delivery: DeliveryId
    type: str
    """The message type."""
    channel: Channel
    account: str
    """The account that was called, or the delivery's own if none was."""
    state: State
    reason: NotRequired[Reason]
    """The delivery's reason, if it has one."""
    complaint: NotRequired[bool]
    """True if the recipient reported the message as spam."""
    unsubscribed: NotRequired[bool]
    """True if the recipient used the email's unsubscribe link, or the provider's."""
    cause: NotRequired[str]
    """The delivery's cause, if it has one. Later releases may add values. Keep an `invalid_address` whose cause is `stop`: the number is valid but has opted out."""
    key: NotRequired[str]
    """The idempotency key."""
    resend_of: NotRequired[DeliveryId]
    """The delivery that a resend copied."""
    original_key: NotRequired[str]
    """For a resend, whose `key` is generated, the idempotency key of your original request while that is retained."""
    recipient: NotRequired[str]
    address: NotRequired[str]
    """The full address, only if `reason` is `invalid_address` or `unsubscribed` is true."""


class EventPage(TypedDict):
    events: list[Event]
    next_cursor: str
    """The `cursor` for the next request. It is never empty."""
    has_more: bool
    """False if the page reached the current end of the feed."""


class CancelledDelivery(TypedDict):
    id: DeliveryId
    channel: Channel
    address: str
    """The redacted address."""
    result: Literal["cancelled", "too_late"]
    state: State
    reason: Reason
    possible_effects: int
    """The number of attempts that may have reached the recipient."""


class Cancellation(TypedDict):
    id: NotificationId
    cancelled: int
    too_late: int
    replaced: NotRequired[int]
    """The number of cancelled deliveries that had replaced an unsent version of their entity, which is not sent either. Omitted if zero."""
    deliveries: list[CancelledDelivery]
    dry_run: NotRequired[bool]
    """True if this was a dry run and nothing changed."""


class CancellationCounts(TypedDict):
    cancelled: int
    too_late: int
    """The number of deliveries that were in flight, or finished while the cancellation ran. It omits those sent before, and can be too low if more than 100,000 notifications match."""
    replaced: NotRequired[int]
    """The number of cancelled deliveries that had replaced an unsent version of their entity, which is not sent either. Omitted if zero."""
    next_cursor: NextCursor
    dry_run: NotRequired[bool]
    """True if this was a dry run and nothing changed."""


class Suppression(TypedDict):
    """Contains either `address` or `recipient`."""
    id: str
    address: NotRequired[str]
    """The redacted address."""
    recipient: NotRequired[str]
    channel: Channel | Literal[""]
    """An empty string matches all values."""
    type: str
    """An empty string matches all values."""
    cause: SuppressionCause
    evidence: str
    by: str
    """Who created the suppression: an API key name, `provider` or `recipient`."""
    at: str
    """The creation time."""
    since: str
    """For `invalid_address`, the time from which the address is known to be invalid. Otherwise the creation time."""
    ended_at: NotRequired[str]
    ended_by: NotRequired[str]
    ended_why: NotRequired[str]
    delivery: NotRequired[DeliveryId]
    """In lists, the delivery that caused an automatic suppression, until it is erased or past retention."""
    delivery_recipient: NotRequired[str]
    """That delivery's recipient, unless the address was a cc or bcc. Only the address is blocked."""
    blocks_secret_types: NotRequired[list[str]]
    """On creation, the types with secret data, such as login codes, that the suppression blocks. Omitted if there are none."""


class SuppressionPage(TypedDict):
    suppressions: list[Suppression]
    next_cursor: NextCursor


class Erasure(TypedDict):
    erased: int
    """Notifications that this request erased."""
    in_flight: int
    """Notifications that cannot be erased until a provider call ends."""
    dry_run: NotRequired[bool]
    next_cursor: str
    """Empty when the erasure is complete."""
    replaced_ledgers: NotRequired[list[str]]
    """The `before-restore-…` directories beside a SQLite ledger, which may still hold the recipient's data."""
