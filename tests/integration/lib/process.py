"""Runs commands and background processes."""
import atexit
import itertools
import os
import shlex
import signal
import subprocess
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar, Self

from lib.paths import log_dir
from lib.wait import TIMEOUT, wait_until

Env = Mapping[str, object]  # added to this process's environment; None removes a variable


def environment(changes: Env | None) -> dict[str, str]:
    return {name: str(value) for name, value in {**os.environ, **(changes or {})}.items() if value is not None}


@dataclass(frozen=True)
class Result:
    status: int
    stdout: str
    stderr: str

    @property
    def output(self) -> str:
        return self.stdout + self.stderr


def run(*command: object, stdin: str = "", env: Env | None = None, cwd: Path | None = None, status: int | None = 0, fails: bool = False,
        timeout: float = 600, repeat_on: str = "") -> Result:
    """Runs a command and checks its exit status. `status=None` accepts any, and `fails=True` any but 0 or a signal.

    The command is repeated while its stderr contains `repeat_on`.
    """
    __tracebackhide__ = True
    words = [str(word) for word in command]

    def attempt() -> Result | None:
        done = _run_once(words, stdin, env, cwd, timeout)
        return None if repeat_on and repeat_on in done.stderr else done

    result = wait_until(f"{shlex.join(words)} to end without {repeat_on!r}", attempt)
    if not (result.status > 0 if fails else status in (None, result.status)):
        raise AssertionError(f"{shlex.join(words)} exited with status {result.status}:\n{result.output}")
    return result


def _run_once(words: list[str], stdin: str, env: Env | None, cwd: Path | None, timeout: float) -> Result:
    pipe = subprocess.PIPE
    with subprocess.Popen(words, stdin=pipe, stdout=pipe, stderr=pipe, env=environment(env), cwd=cwd) as child:
        try:
            stdout, stderr = child.communicate(stdin.encode(), timeout)
        except BaseException:
            child.terminate()  # lets a script run its traps
            try:
                child.wait(5)
            finally:
                child.kill()
            raise
    return Result(child.returncode, stdout.decode(errors="replace"), stderr.decode(errors="replace"))


class Process:
    """A background process. It starts at once, and may be started again. A failed test shows the end of its log.

    `with` stops it. Other options go to subprocess.Popen.
    """

    started: ClassVar[list[Process]] = []
    _numbers = itertools.count(1)

    def __init__(self, name: str, *command: object, env: Env | None = None, log: Path | None = None, **options: Any) -> None:
        self.name, self.command, self.env, self._options = name, [str(word) for word in command], dict(env or {}), options
        self.log = log or log_dir() / f"{name}-{os.getpid()}-{next(self._numbers)}.log"
        self._spawn()
        Process.started.append(self)
        atexit.register(self.kill)

    def _spawn(self) -> None:
        with self.log.open("a") as log:
            options: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log} | self._options
            self.popen = subprocess.Popen(self.command, env=environment(self.env), **options)

    def start(self) -> None:
        assert not self.running(), f"{self.name} is still running"
        self._spawn()

    @property
    def pid(self) -> int:
        return self.popen.pid

    def running(self) -> bool:
        return self.popen.poll() is None

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def wait(self, timeout: float = TIMEOUT) -> int:
        return self.popen.wait(timeout)

    def wait_until[T](self, what: str, attempt: Callable[[], T | None], **options: Any) -> T:
        """Like wait_until, but fails as soon as the process has exited."""
        def while_running() -> T | None:
            if not self.running():
                raise RuntimeError(f"{self.name} exited with status {self.popen.returncode} during the wait for {what}")
            return attempt()

        return wait_until(what, while_running, **options)

    def wait_for_log(self, words: str) -> None:
        self.wait_until(f"{self.name} to log {words!r}", lambda: words in self.output())

    def stop(self) -> int:
        """Sends SIGTERM, and returns the exit status."""
        self.popen.terminate()
        self.popen.send_signal(signal.SIGCONT)  # a test may have paused it
        try:
            return self.wait()
        finally:
            self.kill()

    def kill(self) -> None:
        self.popen.kill()
        self.popen.wait()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()  # LeakSanitizer reports only on a normal exit


def interrupt_on_sigterm() -> None:
    """Treats SIGTERM like Ctrl-C, so that cleanup runs. Control planes would outlive this process otherwise."""
    def interrupt(*_: object) -> None:
        signal.signal(signal.SIGTERM, lambda *_: None)  # a second signal must not interrupt the cleanup
        for process in Process.started:
            process.popen.kill()  # SIGKILL may follow before a graceful stop is over
        raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, interrupt)
