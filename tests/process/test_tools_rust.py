"""The AWS SDK for Rust and AWS's caching library work unchanged through a switchover. tools/rust/Cargo.lock pins their versions."""
import fcntl
import os
import re
import shutil

import pytest

from compiled_clients import ClientPlace, build
from machine import lacks
from programs import cache_folder, find_installed
from tools import HERE

SOURCES = HERE / "rust"
OLDEST_RUST = (1, 94, 1)  # The pinned SDK requires this version.


def find_rust():
    """Returns the PATH for the build. Debian 12's Rust is too old, and rustup's minimal profile has neither rustfmt nor clippy."""
    path = os.environ["PATH"]
    try:
        cargo, *_ = (build(tool, "--version", cwd=SOURCES, error=LookupError) for tool in ("cargo", "rustfmt", "clippy-driver"))
        if tuple(map(int, re.findall(r"\d+", cargo)[:3])) >= OLDEST_RUST:
            return path
    except (OSError, LookupError):
        pass
    return f"{find_installed('bin/cargo', 'rust').parent}:{path}"


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """Builds the program before the first test leaves the network.

    All clones share one target folder, so that the dependencies are compiled once. Cargo detects changes by modification times, which mean nothing
    across clones. The build therefore uses a fresh copy of the sources, and always compiles the program itself.
    """
    try:
        path = find_rust()
        build("cargo", "fetch", "--locked", cwd=SOURCES, error=LookupError, PATH=path)
    except LookupError as error:
        lacks(f"the SDK for Rust: {error}")
    build("cargo", "fmt", "--check", cwd=SOURCES, PATH=path)
    folder, target = tmp_path_factory.mktemp("rust"), cache_folder() / "cargo-target"
    target.mkdir(parents=True, exist_ok=True)
    with open(target.with_suffix(".lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.copytree(SOURCES, folder / "sources", copy_function=shutil.copy, ignore=shutil.ignore_patterns("target"))
        # The wrapper makes clippy check the program during the build. `cargo clippy` would check all dependencies again.
        build("cargo", "build", "--frozen", cwd=folder / "sources", PATH=path, CARGO_TARGET_DIR=str(target), RUSTC_WORKSPACE_WRAPPER="clippy-driver")
        return shutil.copy(target / "debug/redoubt-clients", folder)


@pytest.mark.parametrize("scenario", ["sdk", "cache"])
def test_aws_library(program, scenario):
    with ClientPlace() as place:
        place.run_with_profile(program, scenario)
