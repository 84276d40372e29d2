from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from . import wire
from ._errors import NotifierError, RejectedError
from ._message import encode
from ._retry import Attempts, Deadline, Failure
from ._transport import Request, Transport

# The server's limits. The size leaves room for the envelope and the commas.
_MAX_ITEMS = 1000
_MAX_BYTES = (4 << 20) - 2 * _MAX_ITEMS


@dataclass(frozen=True)
class Stored:
    """A message of a batch that the server has stored."""

    id: str
    replayed: bool
    ignored: list[str]


@dataclass
class _Item:
    body: bytes = b""
    result: Stored | NotifierError | None = None
    attempts: Attempts = field(default_factory=Attempts)


def send_batch(
    transport: Transport, requests: Iterable[Mapping[str, object]], deadline: Deadline
) -> list[Stored | NotifierError]:
    items = [_encode_item(request) for request in requests]
    pending = [item for item in items if item.result is None]
    while pending:
        retry: list[_Item] = []
        retry_after = 0.0
        for chunk in _split(pending):
            if deadline.remaining == 0:
                break
            for item, outcome in zip(chunk, _post(transport, chunk, deadline), strict=True):
                if isinstance(outcome, Stored):
                    item.result = outcome
                    deadline.reset_backoff()  # a rate-limited batch that makes progress need not slow down
                elif item.attempts.record(outcome):
                    retry.append(item)
                    retry_after = max(retry_after, outcome.retry_after)
        pending = retry if retry and deadline.back_off(retry_after) else []
    return [item.result or item.attempts.error() for item in items]


def _encode_item(request: Mapping[str, object]) -> _Item:
    try:
        return _Item(encode(request))
    except RejectedError as error:
        return _Item(result=error)


def _split(items: list[_Item]) -> Iterator[list[_Item]]:
    """Group items into requests. An item that is too large for a batch is alone in its group."""
    chunk: list[_Item] = []
    size = 0
    for item in items:
        if len(chunk) == _MAX_ITEMS or (chunk and size + len(item.body) > _MAX_BYTES):
            yield chunk
            chunk, size = [], 0
        chunk.append(item)
        size += len(item.body)
    yield chunk


def _post(transport: Transport, chunk: list[_Item], deadline: Deadline) -> list[Stored | Failure]:
    """Make one attempt, and return each item's outcome."""
    if len(chunk[0].body) > _MAX_BYTES:
        result = transport.attempt(Request("POST", "/v1/notifications", "id", chunk[0].body), deadline)
        if isinstance(result, Failure):
            return [result]
        return [Stored(result.value["id"], result.replayed, result.value.get("ignored", []))]
    body = b'{"notifications":[' + b",".join(item.body for item in chunk) + b"]}"
    result = transport.attempt(Request("POST", "/v1/batches", "results", body), deadline)
    if isinstance(result, Failure):
        return [result] * len(chunk)
    if len(result.value["results"]) != len(chunk):
        return [Failure.of_response(200, None, 0)] * len(chunk)
    return [_parse_item(item) for item in result.value["results"]]


def _parse_item(item: wire.ItemResult) -> Stored | Failure:
    if "id" in item:
        return Stored(item["id"], item.get("replayed", False), item.get("ignored", []))
    problem = item.get("error")
    return Failure.of_response(item["status"], problem, problem.get("retry_after", 0) if problem else 0)
