"""Sends one message for the table of faults in test/sdk, and prints the outcome."""

import sys

from notifier_client import MaybeStoredError, Message, Notifier, NotifierError, RejectedError, UnavailableError


def send(mode: str, key: str, name: str) -> bool:
    """Return whether the message was replayed."""
    message = Message(key=key, recipient=key, to={"email": f"{key}@example.com"}, data={"name": name})
    if mode == "single":
        return Notifier().send("note", **message)["replayed"]
    [result] = Notifier().send_batch([{"type": "note", **message}])
    if isinstance(result, NotifierError):
        raise result
    return result.replayed


try:
    print("replayed" if send(*sys.argv[1:]) else "stored")
except RejectedError as error:
    print(f"rejected: {error.code} {error.field or ''}")
except MaybeStoredError:
    print("maybe stored")
except UnavailableError:
    print("not stored")
