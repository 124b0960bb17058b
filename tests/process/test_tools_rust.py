"""The AWS SDK for Rust and AWS's caching library work unchanged through a switchover. tools/rust/Cargo.lock pins their versions."""
import fcntl
import shutil

import pytest

from compiled_clients import ClientPlace, build
from machine import lacks
from programs import cache_folder, version_of
from tools import HERE

SOURCES = HERE / "rust"


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """Builds the program before the first test leaves the network.

    All clones share one target folder, so that the dependencies are compiled once. Cargo detects changes by modification times, which mean nothing
    across clones. The build therefore uses a fresh copy of the sources, and always compiles the program itself.
    """
    if version_of("cargo", "--version") < (1, 100) or not all(version_of(tool, "--version") for tool in ("rustfmt", "clippy-driver")):
        lacks("Rust 1.100 with rustfmt and clippy")
    try:
        build("cargo", "fetch", "--locked", cwd=SOURCES, error=LookupError)
    except LookupError as error:
        lacks(f"the SDK for Rust: {error}")
    build("cargo", "fmt", "--check", cwd=SOURCES)
    folder, target = tmp_path_factory.mktemp("rust"), cache_folder() / "cargo-target"
    target.mkdir(parents=True, exist_ok=True)
    with open(target.with_suffix(".lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.copytree(SOURCES, folder / "sources", copy_function=shutil.copy, ignore=shutil.ignore_patterns("target"))
        # The wrapper makes clippy check the program during the build. `cargo clippy` would check all dependencies again.
        build("cargo", "build", "--frozen", cwd=folder / "sources", CARGO_TARGET_DIR=str(target), RUSTC_WORKSPACE_WRAPPER="clippy-driver")
        return shutil.copy(target / "debug/redoubt-clients", folder)


@pytest.mark.parametrize("scenario", ["sdk", "cache"])
def test_aws_library(program, scenario):
    with ClientPlace() as place:
        place.run_with_profile(program, scenario)
