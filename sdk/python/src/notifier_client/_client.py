import math
import ssl
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Literal, Self, TypedDict, Unpack, cast
from urllib.parse import quote, urlencode

from . import wire
from ._batch import Stored, send_batch
from ._errors import NotifierError, invalid
from ._message import (
    BatchCancellation,
    BatchMessage,
    Cancellation,
    Message,
    check_key,
    encode,
    encode_json,
    format_time,
)
from ._outbox import Cursor, Outbox
from ._retry import Deadline
from ._transport import Request, Transport

_EVENT_POLL_INTERVAL = 1.0


class Accepted(wire.Notification):
    replayed: bool
    """True if the key was stored before, possibly by an attempt of the same call."""


class SuppressionFilter(TypedDict, total=False):
    recipient: str
    address: str
    channel: wire.Channel
    type: str
    cause: wire.SuppressionCause


class Notifier:
    """A client of one notifier server. Threads and forked processes can share it.

    Calls retry network errors and the statuses 408, 429 and 5xx for ``timeout`` seconds. They fail with a
    ``RejectedError``, an ``UnavailableError`` or a ``MaybeStoredError``.

    ``url`` defaults to ``NOTIFIER_SERVER``, or else ``http://127.0.0.1:8080``, and ``api_key`` to ``NOTIFIER_API_KEY``.
    """

    def __init__(
        self,
        url: str | None = None,
        api_key: str | None = None,
        *,
        timeout: float = 60,
        ssl_context: ssl.SSLContext | None = None,
    ) -> None:
        self._transport = Transport(url, api_key, ssl_context)
        self._timeout = timeout

    def close(self) -> None:
        """Close the idle connections."""
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, type: str, /, *, wait: float = 0, **message: Unpack[Message]) -> Accepted:
        """Return once the server has stored the message, or has waited up to ``wait`` seconds for its deliveries."""
        return self._submit({**message, "type": type}, wait)

    def cancel(self, type: str, /, **cancellation: Unpack[Cancellation]) -> Accepted:
        """Stop an entity's versions up to the given one. The ``state`` is ``suppressed`` if it has a higher version."""
        return self._submit({**cancellation, "type": type, "cancel": True}, 0)

    def send_batch(self, items: Iterable[BatchMessage | BatchCancellation]) -> list[Stored | NotifierError]:
        """Send any number of messages. Each is stored or fails on its own, so check every result."""
        return send_batch(self._transport, items, Deadline(self._timeout))

    def outbox(self, cursor: Cursor) -> Outbox:
        """Return the outbox of a transaction on your own database. It makes no request to the server."""
        return Outbox(cursor)

    def get(self, id: str) -> wire.Notification:
        """Return a notification. An unknown ID is rejected with the code ``not_found``."""
        return cast(wire.Notification, self._call(Request("GET", f"/v1/notifications/{quote(id, safe='')}", "id")))

    def get_by_key(self, key: str) -> wire.Notification | None:
        """Return the notification with an idempotency key, or None if there is none."""
        check_key(key)
        page: wire.NotificationPage = self._call(
            Request("GET", f"/v1/notifications?{_query(key=key)}", "notifications")
        )
        return next(iter(page["notifications"]), None)

    def search(self, **filter: Unpack[wire.Filter]) -> Iterator[wire.Notification]:
        """Yield the matching notifications, newest first."""
        for page in self._pages("GET", "/v1/notifications", _check_filter(filter)):
            yield from page["notifications"]

    def cancel_by_key(self, key: str) -> wire.Cancellation:
        """Cancel the unfinished deliveries of a notification that the server has already stored."""
        check_key(key)
        return cast(
            wire.Cancellation, self._call(Request("POST", "/v1/cancellations", "id", encode_json({"key": key})))
        )

    def cancel_matching(self, **filter: Unpack[wire.Filter]) -> wire.CancellationCounts:
        """Cancel the unfinished deliveries that match a filter, which needs a recipient, an address or a fan-out."""
        total = wire.CancellationCounts(cancelled=0, too_late=0, replaced=0, next_cursor="")
        for page in self._pages("POST", "/v1/cancellations", {"filter": _check_filter(filter)}):
            total["cancelled"] += page["cancelled"]
            total["too_late"] += page["too_late"]
            total["replaced"] += page.get("replaced", 0)
        return total

    def follow_events(self, cursor: str = "") -> Iterator[wire.EventPage]:
        """Yield a page of events whenever the feed advances, and outlast any outage.

        ``cursor`` is a page's ``next_cursor``, ``"latest"``, or ``""`` for the oldest event. Store each ``next_cursor``
        in the same transaction as the page's effects.
        """
        while True:
            request = Request("GET", f"/v1/events?{_query(cursor=cursor, limit='1000')}", "events")
            page: wire.EventPage = self._transport.call(request, math.inf).value
            if page["next_cursor"] != cursor:
                cursor = page["next_cursor"]
                yield page
            if not page["has_more"]:
                time.sleep(_EVENT_POLL_INTERVAL)

    def suppress(self, **suppression: Unpack[wire.SuppressionRequest]) -> wire.Suppression:
        """Block messages to a recipient or an address."""
        return cast(wire.Suppression, self._call(Request("POST", "/v1/suppressions", "id", encode_json(suppression))))

    def unsuppress(self, id: str) -> wire.Suppression:
        """End a suppression."""
        return cast(wire.Suppression, self._call(Request("DELETE", f"/v1/suppressions/{quote(id, safe='')}", "id")))

    def suppressions(self, **filter: Unpack[SuppressionFilter]) -> Iterator[wire.Suppression]:
        """Yield the matching active suppressions, newest first."""
        for page in self._pages("GET", "/v1/suppressions", _check_filter(filter)):
            yield from page["suppressions"]

    def erase(self, *, recipient: str, home: str | None = None) -> wire.Erasure:
        """Cancel and erase a recipient's notifications. Call it again later unless ``in_flight`` is 0."""
        total = wire.Erasure(erased=0, in_flight=0, next_cursor="")
        for page in self._pages("POST", "/v1/erasures", {"recipient": recipient, "home": home}):
            total["erased"] += page["erased"]
            total["in_flight"] += page["in_flight"]
        return total

    def _submit(self, message: Mapping[str, object], wait: float) -> Accepted:
        headers = {"Prefer": f"wait={math.ceil(wait)}"} if wait > 0 else None
        request = Request("POST", "/v1/notifications", "id", encode(message), headers, wait)
        result = self._transport.call(request, self._timeout)
        return cast(Accepted, {**result.value, "replayed": result.replayed})

    def _call(self, request: Request) -> Any:
        return self._transport.call(request, self._timeout).value

    def _pages(self, method: Literal["GET", "POST"], path: str, fields: Mapping[str, object]) -> Iterator[Any]:
        """Repeat a request with each page's cursor. ``fields`` is the query of a GET, or the body of a POST."""
        while True:
            if method == "GET":
                page = self._call(Request(method, f"{path}?{_query(**fields)}", "next_cursor"))
            else:
                page = self._call(Request(method, path, "next_cursor", encode_json(fields)))
            yield page
            if not page["next_cursor"]:
                return
            fields = {**fields, "cursor": page["next_cursor"]}


def _query(**fields: object) -> str:
    return urlencode({name: value if isinstance(value, str) else format_time(value) for name, value in fields.items()})


def _check_filter(filter: Mapping[str, object]) -> Mapping[str, object]:
    """Reject an unset value, which would otherwise drop its condition and select other people's messages."""
    for name, value in filter.items():
        if not value:
            raise invalid(name, "must have a value; omit the argument to select all")
    return filter
