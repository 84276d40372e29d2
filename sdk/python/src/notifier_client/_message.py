import base64
import json
import re
from collections.abc import Mapping, Sequence
from datetime import date, datetime
from typing import Any, Literal, NotRequired, TypedDict

from . import wire
from ._errors import RejectedError, invalid


class To(TypedDict, total=False):
    """The addresses by channel. A string is short for a list of one address."""

    apns: str | Sequence[wire.ApnsAddress] | None
    fcm: str | Sequence[wire.FcmAddress] | None
    webpush: Sequence[wire.WebPushAddress] | None
    email: str | Sequence[wire.EmailAddress] | None
    sms: str | Sequence[wire.SmsAddress] | None
    webhook: str | Sequence[wire.WebhookAddress] | None
    expo: str | Sequence[wire.ExpoAddress] | None


class Attachment(TypedDict):
    filename: str
    content_type: str
    content: bytes
    content_id: NotRequired[str]


class _Identity(TypedDict):
    key: str
    """The idempotency key, such as ``order-42/shipped``. It must be the same whenever this message is sent."""
    recipient: str
    home: NotRequired[str | None]


class Message(_Identity):
    """A request for one recipient. ``wire.NotificationRequest`` describes the fields. Times need a time zone."""

    to: To
    data: NotRequired[Mapping[str, object]]
    locale: NotRequired[str | None]
    time_zone: NotRequired[str | None]
    send_at: NotRequired[datetime | str | None]
    expires_at: NotRequired[datetime | str | None]
    created_at: NotRequired[datetime | str | None]
    entity: NotRequired[str]
    version: NotRequired[int]
    attachments: NotRequired[Sequence[Attachment]]


class Cancellation(_Identity):
    """A version that sends nothing. It stops its own and all lower versions, even those that arrive later."""

    entity: str
    version: int


class BatchMessage(Message):
    type: str


class BatchCancellation(Cancellation):
    type: str
    cancel: Literal[True]


_KEY = re.compile(r"[!-~]([ -~]{0,253}[!-~])?")


def check_key(key: object) -> None:
    if not key:
        detail = "the idempotency key is required"
        raise RejectedError(
            wire.Problem(status=400, title="Bad Request", code="key_required", field="key", detail=detail)
        )
    if not isinstance(key, str) or not _KEY.fullmatch(key):
        raise invalid("key", "must be 1 to 255 printable ASCII characters, with no leading or trailing space")


def encode(request: Mapping[str, Any]) -> bytes:
    """Return the body of a send. It validates only the idempotency key, and leaves the rest to the server."""
    check_key(request.get("key"))
    if attachments := request.get("attachments"):
        files = [{**file, "content": base64.b64encode(file["content"]).decode()} for file in attachments]
        request = {**request, "attachments": files}
    return encode_json(request)


def format_time(value: object) -> str:
    if isinstance(value, datetime) and value.utcoffset() is None:
        raise ValueError("a datetime must have a time zone, as in datetime.now(UTC)")
    if not isinstance(value, date):
        raise TypeError(f"a {type(value).__name__} is not JSON")
    return value.isoformat()


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=format_time)


def encode_json(value: Mapping[str, object]) -> bytes:
    return _ENCODER.encode(value).encode(errors="backslashreplace")  # half of an emoji becomes its JSON escape
