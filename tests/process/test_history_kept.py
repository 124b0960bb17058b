"""Histories that once failed, each with the seed that it printed. The seed of the run chooses one of them, which runs again, briefly: a seed replays
the choices of a run and not its timing, so that many runs say more than one. REDOUBT_HISTORY_KEPT=all runs them all."""
import os
import pathlib
import re
import subprocess
import sys

import pytest

from seed import SEED
from timing import late

pytestmark = pytest.mark.never_repeated("a history checker")

SECONDS = 6
FOLDER = pathlib.Path(__file__).parent

# A history that failed joins the list, with what it found, in the commit that mends it.
KEPT = [
    # None has since there is the list: these are here for what they begin with, all of it at the leader.
    ("test_history.py::test_kill_pause_transfer", 1346),  # killed, killed, deposed, paused, deposed, paused for long
    ("test_history.py::test_kill_pause_transfer", 1229),  # paused for long, killed, deposed, killed, killed
    ("test_history.py::test_kill_pause_transfer", 446),  # deposed, killed, killed, deposed, killed
]


@pytest.mark.parametrize("test, seed", KEPT if os.environ.get("REDOUBT_HISTORY_KEPT") == "all" else [KEPT[SEED % len(KEPT)]])
def test_kept(test, seed):
    """As somebody would repeat it by hand: the seed is a process's."""
    print(f"REDOUBT_SEED={seed} REDOUBT_HISTORY_SECONDS={SECONDS} pytest {test}")
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", str(FOLDER / test)], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, "REDOUBT_SEED": str(seed), "REDOUBT_HISTORY_SECONDS": str(SECONDS)})
    assert done.returncode == 0, done.stdout
    for message in re.findall(r"LATE: (.*)", done.stdout):
        late(message)
