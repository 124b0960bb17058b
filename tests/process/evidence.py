"""Keeps the folders and logs of a failed case. tests/README.md, "When a test fails", describes what a developer sees.

Each pytest process has one folder, which holds `tmp_path` and every temporary folder. The helpers give their folders to discard(), which postpones
the removal until the case's outcome is known."""
import contextlib
import pathlib
import re
import shutil
import tempfile
from collections.abc import Iterator

LOG_BYTES = 4 << 20  # only the end of a longer log is searched
LINES_MAX = 10
LOGS_DEPTH = 4  # deeper files belong to the nodes' stores
CRASH = re.compile(r"\w+Sanitizer|: runtime error: |CHECK failed at |\bcheck\.failed\b|died by itself|Segmentation fault"
                   r"|\bSIG(SEGV|ABRT|BUS|ILL|FPE)\b|(\bsignal |(ended|stopped) with -)(4|6|7|8|11)\b")
LEVELS = (CRASH, re.compile(r'level=error|"level":"error"|^redoubt: '), re.compile(r'level=warn|"level":"warn"'))  # the most important first
EVENT = re.compile(r'event\W+([\w.]+)')

root: pathlib.Path | None = None  # None outside pytest, for example in a benchmark
discarded: list[pathlib.Path] = []
kept: set[pathlib.Path] = set()


def begin() -> pathlib.Path:
    global root
    root = pathlib.Path(tempfile.mkdtemp(prefix="redoubt-"))
    root.chmod(0o755)  # some servers run as other users
    tempfile.tempdir = str(root)
    return root


def create(prefix: str) -> pathlib.Path:
    return pathlib.Path(tempfile.mkdtemp(prefix=prefix))


def discard(folder: pathlib.Path) -> None:
    """Removes a folder of create() after the current case, unless a case has failed while the folder existed."""
    discarded.append(folder)
    if root is None:
        sweep()


@contextlib.contextmanager
def temporary(prefix: str) -> Iterator[pathlib.Path]:
    folder = create(prefix)
    try:
        yield folder
    finally:
        discard(folder)


def sweep() -> None:
    while discarded:
        if (folder := discarded.pop()) not in kept:
            shutil.rmtree(folder, ignore_errors=True)


def keep() -> None:
    """Keeps every folder that exists now."""
    kept.update([root, *root.iterdir()] if root else [])


def logs_since(began: float) -> list[pathlib.Path]:
    """Returns the logs that were written since a time. RocksDB names its binary logs by numbers, and an audit trail has no messages."""
    logs = []
    for depth in range(LOGS_DEPTH if root else 0):
        with contextlib.suppress(OSError):  # a running server may remove a file during the search
            for path in root.glob("*/" * depth + "*.log"):
                if not path.stem.isdigit() and path.parent.name != "audit" and path.is_file() and path.stat().st_mtime >= began - 1:
                    logs.append(path)
    return sorted(path for path in logs if not any(folder.is_symlink() for folder in path.parents if root in folder.parents))


def read_end(path: pathlib.Path) -> str:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        file.seek(max(0, path.stat().st_size - LOG_BYTES))
        return file.read().decode(errors="replace")
    return ""


def important_lines(logs: list[pathlib.Path]) -> list[str]:
    """Returns reports of crashes, then errors, then warnings. Of the lines with one event in one log, only the last is returned."""
    found: list[dict[tuple[pathlib.Path, str], str]] = [{} for _ in LEVELS]
    for path in logs:
        for line in read_end(path).splitlines():
            level = next((i for i, pattern in enumerate(LEVELS) if pattern.search(line)), None)
            if level is not None:
                event = EVENT.search(line)
                found[level][path, event[1] if event else line] = f"{path.relative_to(root)}: {line}"
    return [line for lines in found for line in lines.values()][:LINES_MAX]
