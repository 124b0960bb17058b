"""Limits on wall-clock time. tests/README.md, "Time limits", explains when they are enforced."""
import contextlib
import os
import time
import warnings
from collections.abc import Iterator

import simulator


def late(message: str) -> None:
    """Reports a missed limit. The test fails, unless tests/run is going to measure it again alone. Load cannot delay a simulated test."""
    if "REDOUBT_CROWDED" not in os.environ or simulator.IS_SIMULATED:
        raise AssertionError(message)
    warnings.warn(f"LATE: {message}")


def assert_duration(seconds: float, limit: float, what: str, at_least: float = 0) -> None:
    """Load cannot make a step too fast, so `at_least` always holds."""
    assert seconds >= at_least, f"{what} took {seconds:.2f} s, and should take at least {at_least} s"
    if seconds >= limit:
        late(f"{what} took {seconds:.2f} s, and its limit is {limit} s")


@contextlib.contextmanager
def within(limit: float, what: str, at_least: float = 0) -> Iterator[None]:
    began = time.monotonic()
    yield
    assert_duration(time.monotonic() - began, limit, what, at_least)
