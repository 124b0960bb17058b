"""Installs the tests' npm packages: the SDK for JavaScript with a Node.js that is new enough for it, and tools for the console and the chart."""
import fcntl
import json
import os
import pathlib
import shutil
import subprocess

from programs import NODE, find_recent

HERE = pathlib.Path(__file__).resolve().parent


def copy_changed(sources: pathlib.Path, folder: pathlib.Path) -> None:
    """Leaves unchanged files alone, because another test may be reading them. A subfolder loses the files that its source no longer has."""
    for source in sources.iterdir():
        copy = folder / source.name
        if source.is_dir():
            copy.mkdir(exist_ok=True)
            copy_changed(source, copy)
            for file in copy.iterdir():
                if file.is_file() and not (source / file.name).exists():
                    file.unlink()
        elif not copy.exists() or copy.read_bytes() != source.read_bytes():
            shutil.copy(source, copy)


def find_node() -> pathlib.Path:
    return find_recent("node", "nodejs", NODE)


def installed_client(what: str = "js", is_newest: bool = False) -> tuple[pathlib.Path, pathlib.Path]:
    """Copies the folder `what` into the build folder, and installs the versions of its package-lock.json there. With `is_newest`, every package
    is installed in its latest version instead, once for each build folder.

    Returns the copy and the path of node. A folder may bring its own Node.js as a package, so that it needs no micromamba.
    """
    folder = pathlib.Path(os.environ.get("REDOUBT_BUILD", HERE.parents[1] / "build")) / f"{what}-{'newest' if is_newest else 'client'}"
    folder.mkdir(parents=True, exist_ok=True)
    wanted = (HERE / what / "package-lock.json").read_text()
    done = folder / "installed.json"  # the lock file of the last installation that succeeded
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests that run side by side share the folder
        copy_changed(HERE / what, folder)
        if not done.exists() or done.read_text() != wanted:
            command = ["npm", "ci", "--prefer-offline"]
            if is_newest:
                names = json.loads((folder / "package.json").read_text())["dependencies"]
                command = ["npm", "install", "--no-save", "--no-package-lock", *(f"{name}@latest" for name in names)]
            subprocess.run([*command, "--no-audit", "--no-fund", "--loglevel=error"], cwd=folder, check=True, timeout=600)
            done.write_text(wanted)
    return folder, next(folder.glob("node_modules/node-linux-*/bin/node"), None) or find_node()
