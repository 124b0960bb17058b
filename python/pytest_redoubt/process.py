"""Starts and stops the process of `redoubt dev --test`."""
import json
import os
import pathlib
import selectors
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Sequence
from typing import Any

from .errors import StartError

BUNDLED = pathlib.Path(__file__).with_name("program") / "bin/redoubt"  # Only the wheels of `packaging/build --all` have it.
STOP_SECONDS = 30
OUTPUT_BYTES = 16384  # An error shows this much of the end of the program's output.


def find_program(program: str | os.PathLike[str] | None) -> str:
    name = os.fspath(program or os.environ.get("REDOUBT_BINARY") or (BUNDLED if BUNDLED.exists() else "redoubt"))
    path = shutil.which(name)
    if path is None:
        problem = "is not an executable file" if os.sep in name else "is not on the PATH"
        raise StartError(f"The program {name} {problem}. Install Redoubt, or give its path with --redoubt-program=PATH or REDOUBT_BINARY, "
                         "or use a running instance with --redoubt-endpoint=URL.")
    return path


def has_option(arguments: Sequence[str], option: str) -> bool:
    return any(argument.partition("=")[0] == option for argument in arguments)


class Process:
    """A running program. It stops when its standard input closes, so it cannot outlive this process."""

    def __init__(self, program: str | os.PathLike[str] | None, arguments: Sequence[str], timeout: float) -> None:
        port = [] if has_option(arguments, "--port") else ["--port", "0"]
        self.command = [find_program(program), "dev", "--test", "--json", "--stop-on-eof", *port, *arguments]
        # A file cannot fill up and block the program, as a pipe that nobody reads would.
        self._log = tempfile.TemporaryFile("a+b", prefix="redoubt-output-")
        self._last_output = ""
        try:
            # The new session keeps Ctrl-C away from the program, so that fixtures can still use the instance while they clean up.
            self._child = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log, start_new_session=True)
        except OSError as error:
            self._log.close()
            raise StartError(f"The program {self.command[0]} cannot be run: {error}. Check that it was built for this machine.") from error
        try:
            self.announcement = self._read_announcement(timeout)
        except BaseException:
            self.stop()
            raise

    @property
    def pid(self) -> int:
        return self._child.pid

    def is_running(self) -> bool:
        return self._child.poll() is None

    def output_size(self) -> int:
        return os.fstat(self._log.fileno()).st_size

    def output(self, since: int = 0) -> str:
        """Returns the end of the program's standard error, from the byte `since` at the earliest."""
        if self._log.closed:
            return self._last_output
        start = max(since, self.output_size() - OUTPUT_BYTES)
        return os.pread(self._log.fileno(), OUTPUT_BYTES, start).decode(errors="replace")

    def stop(self) -> None:
        assert self._child.stdin and self._child.stdout
        self._child.stdin.close()
        self._child.terminate()  # A forked child of this process may hold the pipe open.
        try:
            self._child.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(self.pid, signal.SIGKILL)
            self._child.wait()
        self._child.stdout.close()
        self._last_output = self.output()
        self._log.close()

    def _read_announcement(self, timeout: float) -> dict[str, Any]:
        assert self._child.stdout
        deadline, line = time.monotonic() + timeout, b""
        with selectors.DefaultSelector() as selector:
            selector.register(self._child.stdout, selectors.EVENT_READ)
            while b"\n" not in line and len(line) < OUTPUT_BYTES:
                if not selector.select(deadline - time.monotonic()):
                    raise self._failure(f"was not ready after {timeout:g} s")
                piece = os.read(self._child.stdout.fileno(), OUTPUT_BYTES)
                if not piece:
                    raise self._early_exit()
                line += piece
        try:
            announcement = json.loads(line)
        except ValueError:
            announcement = None
        if not isinstance(announcement, dict) or "endpoint" not in announcement:
            raise self._failure(f"printed {line[:200]!r} instead of its endpoint")
        return announcement

    def _early_exit(self) -> StartError:
        try:
            status = self._child.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            return self._failure("closed its standard output before it was ready")
        usage = subprocess.run([self.command[0], "dev", "--help"], stdin=subprocess.DEVNULL, capture_output=True, timeout=STOP_SECONDS)
        if b"--regions" in usage.stdout and b"--test" not in usage.stdout:
            return StartError(f"The program {pathlib.Path(self.command[0]).absolute()} is too old: its `redoubt dev` has no option --test. "
                              "Install a newer Redoubt, or give its path with --redoubt-program=PATH or REDOUBT_BINARY.")
        return self._failure(f"was ended by signal {-status}" if status < 0 else f"exited with status {status}")

    def _failure(self, problem: str) -> StartError:
        output = self.output().rstrip()
        return StartError(f"`{shlex.join(self.command)}` {problem}. " + (f"Its output was:\n{output}" if output else "It printed no error."))
