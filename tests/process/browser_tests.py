"""The environment in which the scripts of browser/ run."""
import os
import pathlib
import shutil

from cluster import BINARY

ROOT = pathlib.Path(__file__).resolve().parents[2]
PICTURES = pathlib.Path(os.environ.get("REDOUBT_BUILD", ROOT / "build")) / "console-pictures"


def chromium_settings(program: str = "chromium") -> dict[str, str]:
    return {"CHROMIUM": str(ROOT / "tests/process/steady_chromium.py"), "REAL_CHROMIUM": program}


def browser_environment(**more: str) -> dict[str, str]:
    PICTURES.mkdir(parents=True, exist_ok=True)
    # The headless shell has no windows of its own, so a new page takes about a third of the processor time.
    chromium = chromium_settings(shutil.which("chromium-headless-shell") or "chromium")
    return {**os.environ, "REDOUBT": BINARY, "PICTURES": str(PICTURES), "REPOSITORY": str(ROOT), **chromium, **more}
