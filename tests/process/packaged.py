"""The results of `packaging/build --all` for a fresh clone of the last commit. One build serves all tests."""
import fcntl
import os
import pathlib
import shutil

from cluster import BINARY
from debian import run

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD_SECONDS = 3600


def one(folder, pattern):
    [path] = folder.glob(pattern)
    return path


def built_checkout():
    """Returns the clone, which stays in the build folder until the next commit. REDOUBT_BUILT names a checkout that is built already."""
    if "REDOUBT_BUILT" in os.environ:
        return pathlib.Path(os.environ["REDOUBT_BUILT"])
    folder = pathlib.Path(BINARY).parent / "packaged"
    finished = folder / run("git", "rev-parse", "HEAD", cwd=ROOT).strip()
    with open(folder.with_suffix(".lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not finished.exists():
            shutil.rmtree(folder, ignore_errors=True)
            run("git", "clone", "--quiet", "--depth=1", ROOT.as_uri(), folder / "redoubt")
            run("redoubt/packaging/build", "--all", cwd=folder, timeout=BUILD_SECONDS)
            finished.touch()
    return folder / "redoubt"
