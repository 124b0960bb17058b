"""Runs the commands that use the public API (`redoubt secret`, `login`), in a pipe or on a terminal."""
import os
import pty
import select
import subprocess
import time

from cluster import BINARY, WAIT_SECONDS


def run(env, *arguments, data=b"", status=0):
    done = subprocess.run([BINARY, *map(str, arguments)], env=env, input=data, capture_output=True, timeout=120)
    assert done.returncode == status, (done.returncode, done.stdout, done.stderr)
    return done


def refusal(env, *arguments, data=b"", status=1):
    done = run(env, *arguments, data=data, status=status)
    assert done.stdout == b""
    return done.stderr.decode()


def without(env, *prefixes):
    return {name: value for name, value in env.items() if not name.startswith(prefixes)}


def on_terminal(env, *arguments, prompt=None, typed=b""):
    """Types after the prompt has appeared. Returns the exit status and everything that the terminal has shown."""
    master, slave = pty.openpty()
    with subprocess.Popen([BINARY, *arguments], env=env, stdin=slave, stdout=slave, stderr=slave) as process:
        os.close(slave)
        shown, end = b"", time.monotonic() + WAIT_SECONDS
        try:
            while select.select([master], [], [], max(0, end - time.monotonic()))[0]:
                shown += os.read(master, 65536)
                if prompt and prompt in shown:
                    prompt = None
                    os.write(master, typed)
            process.kill()
        except OSError:  # the program has closed the terminal
            pass
    os.close(master)
    return process.returncode, shown
