import base64
import hmac
import json
import time
from collections.abc import Iterable, Sequence
from typing import Protocol

from .wire import Event

_TOLERANCE = 5 * 60
_MIN_SECRET_BYTES = 24


class VerificationError(Exception):
    """An event webhook is not authentic, or is too old. Respond with 400."""


class _Headers(Protocol):
    def items(self) -> Iterable[tuple[str, str]]: ...


def verify_events(body: bytes, headers: _Headers, secret: str | Sequence[str]) -> list[Event]:
    """Return the events of a webhook that was signed within five minutes of now, according to Standard Webhooks.

    ``body`` must be exactly as received. Pass two secrets during a rotation. Webhooks arrive at least once, so
    deduplicate events by ``id``.
    """
    keys = [_decode_secret(one) for one in ([secret] if isinstance(secret, str) else secret)]
    header = {name.lower(): value for name, value in headers.items()}
    timestamp = header.get("webhook-timestamp", "")
    if not timestamp.isdecimal() or abs(time.time() - float(timestamp)) > _TOLERANCE:
        raise VerificationError("the event webhook's timestamp is missing, or not within five minutes of now")
    signed = f"{header.get('webhook-id', '')}.{timestamp}.".encode(errors="replace") + body
    signatures = header.get("webhook-signature", "").encode(errors="replace").split()
    for key in keys:
        expected = b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256"))
        if any(hmac.compare_digest(expected, signature) for signature in signatures):
            events: list[Event] = json.loads(body)["events"]
            return events
    raise VerificationError("the event webhook has no valid signature")


def _decode_secret(secret: str) -> bytes:
    key = base64.b64decode(secret.removeprefix("whsec_"))
    if len(key) < _MIN_SECRET_BYTES:
        raise ValueError(f"invalid secret: must be whsec_ followed by at least {_MIN_SECRET_BYTES} bytes in base64")
    return key
