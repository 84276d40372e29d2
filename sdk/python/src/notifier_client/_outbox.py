import inspect
from collections.abc import Mapping
from typing import Any, Protocol, Unpack

from ._errors import too_large
from ._message import Cancellation, Message, encode

_INSERT = "INSERT INTO notifier_outbox (message) VALUES (%s::text::json)"
_MAX_MESSAGE_BYTES = 256 << 10
_MAX_ATTACHMENT_BYTES = 10 << 20


class Cursor(Protocol):
    """A DB-API cursor on Postgres, such as that of psycopg or Django."""

    def execute(self, query: Any, parameters: tuple[str], /) -> object: ...


class Outbox:
    """Writes to the table ``notifier_outbox``, whose committed rows ``notifier relay`` forwards.

    It validates only the idempotency key and the size. A row that the server rejects ends as ``dead``.
    """

    def __init__(self, cursor: Cursor) -> None:
        self._cursor = cursor

    def send(self, type: str, /, **message: Unpack[Message]) -> None:
        """Send a message if the transaction commits."""
        self._insert({**message, "type": type})

    def cancel(self, type: str, /, **cancellation: Unpack[Cancellation]) -> None:
        """Stop an entity's versions up to the given one if the transaction commits."""
        self._insert({**cancellation, "type": type, "cancel": True})

    def _insert(self, request: Mapping[str, Any]) -> None:
        if sum(len(file["content"]) for file in request.get("attachments") or ()) > _MAX_ATTACHMENT_BYTES:
            raise too_large("attachments", f"must have at most {_MAX_ATTACHMENT_BYTES} bytes in total")
        if len(encode({**request, "attachments": None})) > _MAX_MESSAGE_BYTES:
            raise too_large("body", f"must have at most {_MAX_MESSAGE_BYTES} bytes without attachments")
        result = self._cursor.execute(_INSERT, (encode(request).decode(),))
        if inspect.iscoroutine(result):  # the row would silently be missing
            result.close()
            raise TypeError("the outbox needs a synchronous cursor")
