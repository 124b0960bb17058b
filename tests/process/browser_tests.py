"""The environment in which the scripts of browser/ run."""
import os
import pathlib
import shutil

from cluster import BINARY

ROOT = pathlib.Path(__file__).resolve().parents[2]
PICTURES = pathlib.Path(os.environ.get("REDOUBT_BUILD", ROOT / "build")) / "console-pictures"


def chromium_settings(program: str = "chromium-headless-shell") -> dict[str, str]:
    """The headless shell has no windows of its own, so a new page takes about a third of the processor time."""
    return {"CHROMIUM": str(ROOT / "tests/process/steady_chromium.py"), "REAL_CHROMIUM": shutil.which(program) or "chromium"}


def browser_environment(**more: str) -> dict[str, str]:
    PICTURES.mkdir(parents=True, exist_ok=True)
    return {**os.environ, "REDOUBT": BINARY, "PICTURES": str(PICTURES), "REPOSITORY": str(ROOT), **chromium_settings(), **more}
