import json
import os
import selectors
import ssl
import time
import weakref
from collections.abc import Mapping
from dataclasses import dataclass
from email.utils import mktime_tz, parsedate_tz
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any, Literal
from urllib.parse import urlsplit

from ._retry import Attempts, Deadline, Failure

_ATTEMPT_TIMEOUT = 30.0


@dataclass
class Request:
    method: Literal["GET", "POST", "DELETE"]
    path: str
    expect: str | None
    """A member of every valid response, or None for a list. It tells notifier's JSON from a proxy's."""
    body: bytes | None = None
    headers: Mapping[str, str] | None = None
    wait: float = 0
    """The seconds for which the server may hold the response."""


@dataclass
class Success:
    value: Any
    replayed: bool


class Transport:
    """Sends requests to one server. It never follows a redirect, which would reveal the API key and the message."""

    def __init__(self, url: str | None, api_key: str | None, ssl_context: ssl.SSLContext | None) -> None:
        url = os.environ.get("NOTIFIER_SERVER", "") if url is None else url
        base = urlsplit(url.strip() or "http://127.0.0.1:8080")
        if base.scheme not in ("http", "https") or not base.hostname or base.query or base.fragment:
            raise ValueError("invalid server URL: must be an HTTP or HTTPS URL without a query")
        api_key = (os.environ.get("NOTIFIER_API_KEY", "") if api_key is None else api_key).strip()
        if not (api_key.isascii() and api_key.isprintable()):
            raise ValueError("invalid API key: must be printable ASCII")
        self._host = base.hostname
        self._port = base.port or (443 if base.scheme == "https" else 80)
        self._base_path = base.path.rstrip("/")
        self._tls = (ssl_context or ssl.create_default_context()) if base.scheme == "https" else None
        self._headers = {"Content-Type": "application/json"}
        if api_key:
            self._headers["Authorization"] = f"Bearer {api_key}"
        # Each idle connection has the ID of its process, because a forked worker must not share its parent's.
        self._idle: list[tuple[int, HTTPConnection]] = []
        weakref.finalize(self, _close_all, self._idle)

    def close(self) -> None:
        _close_all(self._idle)

    def call(self, request: Request, timeout: float) -> Success:
        """Send an idempotent request, and retry it until it succeeds, is rejected or runs out of time."""
        deadline, attempts = Deadline(timeout), Attempts()
        while isinstance(result := self.attempt(request, deadline), Failure):
            result.may_be_stored &= request.method != "GET"
            if not attempts.record(result) or not deadline.back_off(result.retry_after):
                raise attempts.error()
        return result

    def attempt(self, request: Request, deadline: Deadline) -> Success | Failure:
        connection = self._take_connection()
        connection.timeout = max(0.001, min(_ATTEMPT_TIMEOUT + request.wait, deadline.remaining))
        connected = False
        try:
            if connection.sock is None:
                connection.connect()
            connected = True
            connection.sock.settimeout(connection.timeout)
            headers = {**self._headers, **(request.headers or {})}
            connection.request(request.method, self._base_path + request.path, request.body, headers)
            response = connection.getresponse()
            body = response.read()
        except (OSError, HTTPException) as error:
            connection.close()
            return Failure(error, connected, transient=not isinstance(error, ssl.SSLCertVerificationError))
        self._idle.append((os.getpid(), connection))
        return _parse_response(request, response, body)

    def _take_connection(self) -> HTTPConnection:
        try:
            while True:
                process, connection = self._idle.pop()  # atomic, so threads need no lock
                if process == os.getpid() and _is_usable(connection):
                    return connection
                connection.close()
        except IndexError:
            if self._tls is None:
                return HTTPConnection(self._host, self._port)
            return HTTPSConnection(self._host, self._port, context=self._tls)


def _close_all(idle: list[tuple[int, HTTPConnection]]) -> None:
    while idle:
        idle.pop()[1].close()


def _is_usable(connection: HTTPConnection) -> bool:
    """An idle connection is readable only if the server has closed it."""
    if connection.sock is None:
        return False
    with selectors.DefaultSelector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return not selector.select(0)


def _parse_response(request: Request, response: HTTPResponse, body: bytes) -> Success | Failure:
    media_type = response.headers.get_content_type()
    try:
        value = json.loads(body)
    except ValueError:
        value = None
    members = value if isinstance(value, dict) else {}
    is_expected = isinstance(value, list) if request.expect is None else request.expect in members
    if response.status // 100 == 2 and media_type == "application/json" and is_expected:
        return Success(value, response.headers.get("Idempotent-Replayed") == "true")
    is_problem = media_type == "application/problem+json" and {"status", "code", "detail"} <= members.keys()
    retry_after = _parse_retry_after(response.headers.get("Retry-After", ""))
    return Failure.of_response(response.status, value if is_problem else None, retry_after)


def _parse_retry_after(header: str) -> float:
    if header.isdecimal():
        return float(header)
    date = parsedate_tz(header)
    return 0 if date is None else max(0, mktime_tz(date) - time.time())
