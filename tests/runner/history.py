"""Answers questions about the checkout and its commits."""
import subprocess
from collections.abc import Iterable

NOT_PRODUCT = ("tests/", "docs/", "bench/", ".")


def git(*arguments: str) -> str | None:
    """Returns None if git fails, for example because it does not know a commit."""
    done = subprocess.run(["git", *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else None


def head() -> str:
    return git("rev-parse", "--short=12", "HEAD") or ""


def contains(commit: str, ancestor: str) -> bool:
    """A commit contains itself."""
    return git("merge-base", "--is-ancestor", ancestor, commit) is not None


def age(commit: str) -> int:
    """Returns the number of commits that HEAD has added to this one."""
    return int(git("rev-list", "--count", f"{commit}..HEAD") or 0)


def changed(commit: str, until: str | None = None) -> set[str]:
    """Returns the paths that differ between a commit and a later one, or the working tree. A moved file counts under both names."""
    names = git("diff", "--name-only", "--no-renames", "-z", commit, *([until] if until else []), "--") or ""
    untracked = "" if until else git("ls-files", "--others", "--exclude-standard", "-z") or ""
    return set(f"{names}\0{untracked}".split("\0")) - {""}


def product(paths: Iterable[str]) -> set[str]:
    """Leaves out the tests, the documents, the benchmarks and the settings of tools, whose changes void no result."""
    return {path for path in paths if not path.startswith(NOT_PRODUCT) and not path.endswith(".md")}
