from .wire import Problem


class NotifierError(Exception):
    """The base of the three errors with which a call can fail."""


class RejectedError(NotifierError):
    """The request is invalid or not allowed, and nothing was stored. Repeating it unchanged does not help."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem)  # so that task queues can pickle the error
        self.status = problem["status"]
        self.code = problem["code"]
        self.field = problem.get("field")
        """The path of the invalid input, such as ``data.lines[2].amount``."""
        self.problem = problem
        """The whole response, with details such as the ``id`` of the notification whose key was reused."""

    def __str__(self) -> str:
        return describe_problem(self.problem)


class MaybeStoredError(NotifierError):
    """The call failed, but one of its attempts may have taken effect. Repeat it with the same idempotency key."""


class UnavailableError(NotifierError):
    """The server was unreachable or busy, or something else responded. Nothing was stored."""


def describe_problem(problem: Problem) -> str:
    field = f" ({problem['field']})" if problem.get("field") else ""
    return f"{problem['code']}{field}: {problem['detail']}"


def invalid(field: str, detail: str) -> RejectedError:
    """Return the error that the server would, for a request that is not worth sending."""
    return RejectedError(Problem(status=400, title="Bad Request", code="invalid", field=field, detail=detail))


def too_large(field: str, detail: str) -> RejectedError:
    problem = Problem(status=413, title="Content Too Large", code="request_too_large", field=field, detail=detail)
    return RejectedError(problem)
