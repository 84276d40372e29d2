"""These tests run under "notifier dev -outbox", in the project test/sdk/testdata/project."""

import base64
import json
import os
import pickle
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from unittest import mock
from uuid import uuid4

import psycopg

from notifier_client import (
    Attachment,
    BatchMessage,
    Message,
    Notifier,
    RejectedError,
    UnavailableError,
    VerificationError,
    verify_events,
)
from notifier_client.testing import read_inbox

WAIT = 30
LATER = datetime.now(UTC) + timedelta(hours=1)


def new_message(recipient: str, send_at: datetime | None = None) -> Message:
    address = f"{recipient}@example.com"
    return Message(key=str(uuid4()), recipient=recipient, to={"email": address}, data={"name": "Ann"}, send_at=send_at)


def new_version(recipient: str, version: int) -> Message:
    return {**new_message(recipient, LATER), "entity": "booking-77", "version": version}


class ClientTest(unittest.TestCase):
    def setUp(self) -> None:
        self.notifier = self.enterContext(Notifier())
        self.recipient = str(uuid4())
        self.address = f"{self.recipient}@example.com"

    def await_outcome(self, key: str, outcome: str) -> None:
        """Wait until a notification has a state, or its delivery a reason."""
        end = time.monotonic() + WAIT
        while True:
            found = self.notifier.get_by_key(key)
            if found and outcome in (found["state"], found["deliveries"][0]["reason"]):
                return
            self.assertLess(time.monotonic(), end, found)
            time.sleep(0.05)

    def test_message_arrives_and_can_be_read_back(self) -> None:
        message = new_message(self.recipient)
        message["key"] = f"a/b?c=d&e #{uuid4()}"
        message["data"] = {"name": "Zoë 🎉"}
        message["attachments"] = [Attachment(filename="a.bin", content_type="application/pdf", content=b"\0\xff")]
        accepted = self.notifier.send("note", wait=WAIT, **message)
        self.assertEqual(accepted["state"], "sent")
        [email] = read_inbox(address=self.address, wait=WAIT)
        self.assertEqual(email["text"].strip(), "Hello Zoë 🎉")
        self.assertEqual(email["attachments"], ["a.bin"])
        self.assertEqual(self.notifier.get(accepted["id"])["attachments"][0]["size"], 2)
        self.await_outcome(message["key"], "sent")
        self.assertIsNone(self.notifier.get_by_key("unknown"))

    def test_cancellation_stops_lower_versions_in_either_order(self) -> None:
        early = self.notifier.send("note", **new_version(self.recipient, 1))
        key = str(uuid4())
        cancellation = self.notifier.cancel("note", key=key, recipient=self.recipient, entity="booking-77", version=3)
        self.assertEqual(cancellation["state"], "cancelled")
        self.await_outcome(early["key"], "stale")
        self.await_outcome(self.notifier.send("note", **new_version(self.recipient, 2))["key"], "stale")
        self.await_outcome(self.notifier.send("note", **new_version(self.recipient, 4))["key"], "scheduled")

    def test_long_batch_keeps_its_order_and_fails_only_invalid_items(self) -> None:
        items: list[BatchMessage] = [{"type": "note", **new_message(self.recipient, LATER)} for _ in range(1003)]
        items[1]["key"] = ""
        items[1002]["type"] = "unknown"
        results = self.notifier.send_batch(items)
        failed = {i: result.code for i, result in enumerate(results) if isinstance(result, RejectedError)}
        self.assertEqual(failed, {1: "key_required", 1002: "unknown_type"})
        self.assertEqual(len(list(self.notifier.search(recipient=self.recipient))), 1001)
        self.assertEqual(self.notifier.cancel_matching(recipient=self.recipient)["cancelled"], 1001)
        self.assertEqual(self.notifier.erase(recipient=self.recipient)["erased"], 1001)

    def test_cancel_by_key_stops_a_scheduled_message(self) -> None:
        key = self.notifier.send("note", **new_message(self.recipient, LATER))["key"]
        self.assertEqual(self.notifier.cancel_by_key(key)["cancelled"], 1)

    def test_suppression_blocks_messages_until_it_ends(self) -> None:
        suppression = self.notifier.suppress(recipient=self.recipient, cause="unsubscribe")
        self.assertEqual(self.notifier.send("note", wait=WAIT, **new_message(self.recipient))["state"], "suppressed")
        active = self.notifier.suppressions(recipient=self.recipient)
        self.assertEqual([found["id"] for found in active], [suppression["id"]])
        self.notifier.unsuppress(suppression["id"])
        self.assertEqual(self.notifier.send("note", wait=WAIT, **new_message(self.recipient))["state"], "sent")

    def test_follow_events_yields_a_messages_event(self) -> None:
        key = self.notifier.send("note", **new_message(self.recipient))["key"]
        events = (event for page in self.notifier.follow_events() for event in page["events"])
        self.assertEqual(next(event["state"] for event in events if event.get("key") == key), "sent")

    def test_outbox_follows_the_transaction(self) -> None:
        rolled_back = new_message(self.recipient)
        cancelled = new_version(self.recipient, 1)
        committed = new_message(self.recipient)
        committed["data"] = {"name": "100% 'Ann'"}
        with psycopg.connect(os.environ["DATABASE_URL"]) as connection:
            outbox = self.notifier.outbox(connection.cursor())
            outbox.send("note", **rolled_back)
            connection.rollback()
            outbox.send("note", **cancelled)
            outbox.cancel("note", key=str(uuid4()), recipient=self.recipient, entity="booking-77", version=2)
            outbox.send("note", **committed)
            with self.assertRaisesRegex(RejectedError, "request_too_large"):
                outbox.send("note", key="large", recipient=self.recipient, to={}, data={"name": "n" * (256 << 10)})
        self.await_outcome(cancelled["key"], "stale")
        self.await_outcome(committed["key"], "sent")
        self.assertIsNone(self.notifier.get_by_key(rolled_back["key"]))
        self.assertEqual([email["text"].strip() for email in read_inbox(address=self.address)], ["Hello 100% 'Ann'"])

    def test_threads_get_their_own_responses(self) -> None:
        messages = [new_message(self.recipient, LATER) for _ in range(40)]
        with ThreadPoolExecutor(8) as pool:
            keys = list(pool.map(lambda message: self.notifier.send("note", **message)["key"], messages))
        self.assertEqual(keys, [message["key"] for message in messages])

    def test_ambiguous_values_are_rejected(self) -> None:
        with self.assertRaisesRegex(ValueError, "time zone"):
            self.notifier.send("note", **new_message(self.recipient, datetime(2030, 1, 1)))
        with self.assertRaises(RejectedError) as caught:
            self.notifier.cancel_matching(type="note", recipient="")
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).field, "recipient")

    def test_call_that_cannot_connect_is_not_stored(self) -> None:
        with self.assertRaises(UnavailableError):
            Notifier(os.environ["CLOSED_URL"], timeout=0.2).send("note", **new_message(self.recipient))

    def test_verify_events_accepts_only_the_servers_own_recent_webhooks(self) -> None:
        webhook = json.loads(os.environ["WEBHOOK"])
        body, headers, secret = webhook["body"].encode(), webhook["headers"], webhook["secret"]
        other = "whsec_" + base64.b64encode(bytes(32)).decode()
        self.assertEqual(verify_events(body, headers, secret)[0]["key"], "webhook")
        self.assertEqual(verify_events(body, headers, [other, secret])[0]["key"], "webhook")
        self.assertRaises(VerificationError, verify_events, body, headers, other)
        self.assertRaises(VerificationError, verify_events, body + b" ", headers, secret)
        self.assertRaises(VerificationError, verify_events, body, {}, secret)
        self.assertRaises(ValueError, verify_events, body, headers, "")
        with mock.patch("time.time", return_value=time.time() + 6 * 60):
            self.assertRaises(VerificationError, verify_events, body, headers, secret)
