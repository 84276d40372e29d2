"""Sends messages one at a time for the benchmark in test/sdk, through the package or a bare keep-alive client."""

import json
import os
import sys
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from urllib.parse import urlsplit
from uuid import uuid4

from notifier_client import Message, Notifier

mode, count = sys.argv[1:]
notifier = Notifier()
connection = HTTPConnection(urlsplit(os.environ["NOTIFIER_SERVER"]).netloc)
send_at = (datetime.now(UTC) + timedelta(hours=1)).isoformat()


def send_bare(message: Message) -> None:
    body = json.dumps({"type": "note", **message}).encode()
    connection.request("POST", "/v1/notifications", body, {"Content-Type": "application/json"})
    response = connection.getresponse()
    result = json.load(response)
    assert response.status == 202, result


for _ in range(int(count)):
    key = str(uuid4())
    message = Message(key=key, recipient=key, to={"email": "ann@example.com"}, data={"name": "Ann"}, send_at=send_at)
    if mode == "bare":
        send_bare(message)
    else:
        notifier.send("note", **message)
