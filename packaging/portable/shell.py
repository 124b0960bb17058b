"""Runs the programs that the portable build needs."""
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


class BuildError(Exception):
    """The message says what failed. A program that failed has printed its own reason before."""


def run(*command: str | pathlib.Path, stdout: int | None = None) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=stdout, text=True)
    if done.returncode != 0:
        raise BuildError(f"`{' '.join(map(str, command))}` ended with status {done.returncode}")
    return done.stdout


def output(*command: str | pathlib.Path) -> str:
    return run(*command, stdout=subprocess.PIPE)
