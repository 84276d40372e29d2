"""Helpers for tests that run under ``notifier dev``."""

from typing import NotRequired, TypedDict
from urllib.parse import urlencode

from ._transport import Request, Transport
from .wire import Channel

__all__ = ["InboxMessage", "read_inbox"]


class InboxMessage(TypedDict):
    """A message as its recipient would see it."""

    channel: Channel
    address: str
    type: str
    delivery: str
    time: str
    title: NotRequired[str]
    """An email's subject, or a push's title."""
    text: NotRequired[str]
    """An SMS, or an email's plain text."""
    html: NotRequired[str]
    headers: NotRequired[dict[str, str]]
    """An email's headers, by their names in lower case."""
    attachments: NotRequired[list[str]]
    """The file names of an email's attachments."""
    body: NotRequired[str]
    """A push's text."""
    payload: NotRequired[object]
    """The JSON of a push or a webhook."""


def read_inbox(
    *, address: str | None = None, type: str | None = None, wait: float = 0, url: str | None = None
) -> list[InboxMessage]:
    """Return the matching messages, oldest first. If there are none, wait up to ``wait`` seconds for one."""
    query = {"address": address, "type": type, "wait": f"{wait:f}s"}
    path = "/_simulate/inbox?" + urlencode({name: value for name, value in query.items() if value is not None})
    messages: list[InboxMessage] = Transport(url, "", None).call(Request("GET", path, None, wait=wait), wait + 10).value
    return messages
