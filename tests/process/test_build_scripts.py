"""scripts/deps on a system without apt: it lets the build go on if the libraries are there, and otherwise lists what is missing."""
import pathlib
import shutil
import subprocess

import pytest

DEPS = pathlib.Path(__file__).resolve().parents[2] / "scripts" / "deps"


@pytest.fixture
def system(tmp_path):
    """Returns a folder with links to this machine's build tools and to its files for pkg-config, but not to apt or dpkg."""
    for name in ("bash", "cc", "cmake", "ninja", "pkg-config", "protoc-c"):
        (tmp_path / name).symlink_to(shutil.which(name))
    for folder in subprocess.check_output(["pkg-config", "--variable=pc_path", "pkg-config"], text=True).strip().split(":"):
        for file in pathlib.Path(folder).glob("*.pc"):
            if not (tmp_path / file.name).exists():
                (tmp_path / file.name).symlink_to(file)
    return tmp_path


def deps(system, what):
    return subprocess.run([DEPS, what], env={"PATH": system, "PKG_CONFIG_LIBDIR": system}, capture_output=True, text=True, timeout=60)


def listed(done):
    assert done.returncode == 1 and "this system has no apt" in done.stderr, done.stderr
    return [line.split()[2] for line in done.stderr.splitlines() if line.startswith("  ")]


def test_a_complete_system_builds(system):
    done = deps(system, "build")
    assert (done.returncode, done.stderr) == (0, "")


def test_everything_that_is_missing_is_listed(system):
    for name in ("ninja", "jansson.pc", "libsodium.pc"):
        (system / name).unlink()
    assert listed(deps(system, "build")) == ["ninja", "jansson", "libsodium"]


@pytest.mark.parametrize("version", ["0.18.1", "0.22.2"])
def test_another_version_of_libraft_is_listed(system, version):
    (system / "raft.pc").unlink()
    (system / "raft.pc").write_text(f"Name: raft\nDescription: another version\nVersion: {version}\n")
    assert listed(deps(system, "build")) == ["raft"]


def test_the_tests_need_debian(system):
    done = deps(system, "test")
    assert done.returncode == 1 and "need Debian 12" in done.stderr
