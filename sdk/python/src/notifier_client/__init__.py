"""The Python client for notifier, with retries, the outbox and verified events."""

from ._batch import Stored
from ._client import Accepted, Notifier
from ._errors import MaybeStoredError, NotifierError, RejectedError, UnavailableError
from ._events import VerificationError, verify_events
from ._message import Attachment, BatchCancellation, BatchMessage, Cancellation, Message, To
from ._outbox import Cursor, Outbox

__all__ = [
    "Accepted",
    "Attachment",
    "BatchCancellation",
    "BatchMessage",
    "Cancellation",
    "Cursor",
    "MaybeStoredError",
    "Message",
    "Notifier",
    "NotifierError",
    "Outbox",
    "RejectedError",
    "Stored",
    "To",
    "UnavailableError",
    "VerificationError",
    "verify_events",
]
