"""The messages that are sent to a job."""

from dataclasses import dataclass
from datetime import datetime
from typing import Generic, TypeVar

from .._tasks.conversion import Converters

_T_co = TypeVar("_T_co", covariant=True)


@dataclass(frozen=True)
class Message(Generic[_T_co]):
    """A message that a handler has received. `index` is its position among the job's messages with this name, from 0."""

    name: str
    index: int
    payload: _T_co
    sent_at: datetime


@dataclass(frozen=True)
class SentMessage:
    """A stored message. It is a `duplicate` if the job already had a message with the same key."""

    job_id: str
    index: int
    duplicate: bool


def dump_payload(payload: object) -> object:
    """Converts a dataclass, a model or another type that JSON lacks, as a task converts an argument of that type."""
    if payload is None or type(payload) in (str, int, float, bool):
        return payload
    if isinstance(payload, dict):
        return {key: dump_payload(value) for key, value in payload.items()}
    if isinstance(payload, list | tuple):
        return [dump_payload(each) for each in payload]
    return Converters(dumps=True).of(type(payload))(payload)
