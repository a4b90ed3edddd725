"""Maps the response to an outcome to what the worker does next. A response's text may change, so it decides nothing."""

from enum import Enum, auto

from .._errors import PermanentError, RaftQueueError
from .._models import Json


class OutcomeAction(Enum):
    DONE = auto()
    DROP = auto()
    POSTPONE = auto()
    """Keep the lease, and repeat after `retryAfterMs`. The follow-up jobs wait for a quota, which may take indefinitely."""
    REPEAT = auto()
    FAIL_PERMANENTLY = auto()
    FAIL_ATTEMPT = auto()


def outcome_action(result: Json) -> OutcomeAction:
    status = result["status"]
    if status == "ok":
        return OutcomeAction.DONE
    code, pointer = result.get("code"), result.get("pointer", "")
    if status == "not_applied" and "retryAfterMs" in result:
        return OutcomeAction.POSTPONE
    if status in ("not_applied", "unknown") or code == "unauthorized":
        return OutcomeAction.REPEAT
    if status != "invalid":
        return OutcomeAction.DROP
    is_malformed = code in ("invalid_request", "payload_too_large", "job_not_found") and not pointer.endswith("/unique")
    return OutcomeAction.FAIL_PERMANENTLY if is_malformed or f"{pointer}/".startswith("/result/") else OutcomeAction.FAIL_ATTEMPT


def rejection_error(message: str, result: Json) -> Exception:
    """Returns the error with which an `invalid` result fails the attempt."""
    error_class: type[Exception] = PermanentError if outcome_action(result) is OutcomeAction.FAIL_PERMANENTLY else ValueError
    return error_class(f"{message}: {result.get('detail')}")


def invalid_result(error: RaftQueueError) -> Json:
    """Represents the rejection of a whole request as the result of its only item."""
    code = "payload_too_large" if error.status == 413 else error.code
    return {"status": "invalid", "code": code, "pointer": next(iter(error.pointers), ""), "detail": str(error)}
