import random
import time
from dataclasses import dataclass
from typing import Self

from ._errors import MaybeStoredError, NotifierError, RejectedError, UnavailableError, describe_problem
from .wire import Problem

_FIRST_DELAY = 0.05
_MAX_DELAY = 5.0


@dataclass
class Failure:
    """One failed attempt."""

    error: Exception
    may_be_stored: bool
    transient: bool
    retry_after: float = 0

    @classmethod
    def of_response(cls, status: int, problem: Problem | None, retry_after: float) -> Self:
        """Classify a response that is not a success. ``problem`` is None if it did not come from notifier."""
        failed = status >= 500 or status == 408
        transient = failed or status == 429
        if problem is None:
            error = Exception(f"unexpected response {status}: not from the notifier API")
        else:
            error = Exception(describe_problem(problem)) if transient else RejectedError(problem)
        return cls(error, failed or status < 300, transient, retry_after)


class Attempts:
    """Tracks one request, or one item of a batch, across its attempts."""

    def __init__(self) -> None:
        self._may_be_stored = False
        self._last: Exception = TimeoutError("the time ran out before the first attempt")

    def record(self, failure: Failure) -> bool:
        """Record a failure, and report whether a retry can help."""
        self._may_be_stored |= failure.may_be_stored
        self._last = failure.error
        return failure.transient

    def error(self) -> NotifierError:
        """Return the error of a request that will not be retried."""
        error: NotifierError
        if self._may_be_stored:
            error = MaybeStoredError(f"the request may have been stored: {self._last}")
        elif isinstance(self._last, RejectedError):
            return self._last
        else:
            error = UnavailableError(str(self._last))
        error.__cause__ = self._last
        return error


class Deadline:
    """The time that a call has left, and its exponential backoff."""

    def __init__(self, timeout: float) -> None:
        self._end = time.monotonic() + timeout
        self._delay = _FIRST_DELAY

    @property
    def remaining(self) -> float:
        return max(0, self._end - time.monotonic())

    def reset_backoff(self) -> None:
        self._delay = _FIRST_DELAY

    def back_off(self, retry_after: float) -> bool:
        """Wait before a retry, and report whether there is time for one."""
        delay = max(self._delay / 2, retry_after) + random.uniform(0, self._delay / 2)
        self._delay = min(2 * self._delay, _MAX_DELAY)
        if delay >= self.remaining:
            return False
        time.sleep(delay)
        return True
