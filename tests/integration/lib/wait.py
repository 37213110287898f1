"""Polls for a condition."""
import time
from collections.abc import Callable

TIMEOUT = 120.0


def wait_until[T](what: str | Callable[[], str], attempt: Callable[[], T | None], timeout: float = TIMEOUT, *,
                  retry: tuple[type[Exception], ...] = (), interval: float = 0.25) -> T:
    """Returns the first true result of `attempt`. An exception in `retry` means "not yet".

    `what` may be a function, to describe the state at the timeout. The pause grows to `interval`, and is longer after a slow attempt.
    """
    __tracebackhide__ = True
    deadline, pause = time.monotonic() + timeout, 0.02
    while True:
        started, error = time.monotonic(), None
        try:
            if result := attempt():
                return result
        except retry as raised:
            error = raised
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {timeout:g} s for {what() if callable(what) else what}" + (f": {error!r}" if error else ""))
        time.sleep(max(min(pause, interval), min(time.monotonic() - started, 4 * interval)))
        pause = min(pause * 1.5, interval)
