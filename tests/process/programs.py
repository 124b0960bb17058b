"""Programs and libraries of others that tests and benchmarks use: those of the PATH, or what micromamba installs from conda-forge and apt-get has
of Debian's packages, once a machine and for this user alone."""
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable

INSTALL_SECONDS = 600
ENVIRONMENT = dict(os.environ)  # a test may later set a proxy that refuses everything, which is not meant for the installers
RETRY_PAUSES = (5, 30)  # in seconds; a package server can fail for a moment, and a test that is skipped fails CI
# The versions of conda-forge's packages. AWS's CLI and SDKs, and the languages that run them, are deliberately the newest.
VERSIONS = {"ansible": "13.4.0", "coredns": "1.8.4", "kubernetes-node": "1.34.3", "etcd": "3.4.16", "kubernetes-client": "1.34.3",
            "kubernetes-helm": "3.19.0",
            "kubernetes-server": "1.34.3", "moto": "5.1.22", "opentofu": "1.11.5", "seaweedfs": "4.18", "terraform-provider-aws": "6.46.0",
            "actionlint": "1.7.12", "docker-compose": "5.5.1", "go-sops": "3.13.1", "rocksdb": "10.9", "vault": "2.0.1"}
# The clients and the examples need these versions of their languages, or later ones. CONTRIBUTING.md, "Toolchains", says where they come from.
PYTHON, NODE, GO = "3.15", "26", "1.27.5"


def find_program(name: str, package: str, *others: str) -> pathlib.Path:
    """Its path. `others`: packages that it needs in its own folder; a program of the PATH lacks them. LookupError, with the reason, where it cannot
    be had."""
    own = None if others else shutil.which(name)
    return pathlib.Path(own) if own else find_installed(f"bin/{name}", package, *others)


def version_of(*command: str | pathlib.Path) -> tuple[int, ...]:
    """Returns the first version number that the command prints, or nothing if the program is missing."""
    try:
        output = subprocess.run(command, capture_output=True, text=True, timeout=60).stdout
    except FileNotFoundError:
        return ()
    found = re.search(r"\d+(\.\d+)+", output)
    return tuple(map(int, found[0].split("."))) if found else ()


def find_recent(name: str, package: str, version: str) -> pathlib.Path:
    """Returns the program of the PATH if it has at least this version, and otherwise conda-forge's. Raises LookupError if neither is available."""
    if version_of(name, "--version") >= tuple(map(int, version.split("."))):
        return find_program(name, package)
    return find_installed(f"bin/{name}", f"{package}={version}")


def find_python() -> pathlib.Path:
    return find_recent("python3", "python", PYTHON)


def find_go() -> pathlib.Path:
    """Returns the pinned Go, which has gofmt beside it. Go 1.21 and later download it as a module, but Debian 12's Go 1.19 cannot."""
    go = find_program("go", "go-nocgo") if version_of("go", "version") >= (1, 21) else find_installed("bin/go", "go-nocgo")
    return pathlib.Path(run("env", f"GOTOOLCHAIN=go{GO}", go, "env", "GOROOT").splitlines()[-1], "bin", "go")


def find_installed(file: str, *packages: str) -> pathlib.Path:
    """The path of a file of conda-forge's packages, which are installed together. LookupError as above."""
    packages = tuple(f"{package}={VERSIONS[package]}" if package in VERSIONS else package for package in packages)

    def install(folder: pathlib.Path) -> None:
        if not shutil.which("micromamba"):
            raise LookupError(f"there is neither `{file.removeprefix('bin/')}` nor micromamba to install it")
        run("micromamba", "create", "-y", "-p", folder, "-c", "conda-forge", *packages)
    return cached("+".join(packages).replace("=", "-"), file, install)


def find_sources(file: str, *packages: str) -> pathlib.Path:
    """The path of a file of Debian's packages, which are unpacked, not installed: the newest that the machine's package sources have. LookupError as
    above."""
    def versions(package: str) -> list[str]:
        return subprocess.run(["apt-cache", "madison", package], capture_output=True, text=True, timeout=60).stdout.splitlines()

    def unpack(folder: pathlib.Path) -> None:
        folder.mkdir()
        if not versions(packages[0]) and os.geteuid() == 0:
            run("apt-get", "update")  # a new machine has no lists yet
        for package in packages:
            lines = versions(package)
            if not lines:
                raise LookupError(f"the machine's package sources have no {package}")
            run("apt-get", "download", f"{package}={lines[0].split('|')[1].strip()}", cwd=folder)  # the first is the newest
        for archive in folder.glob("*.deb"):
            run("dpkg-deb", "-x", archive, folder)
            archive.unlink()
    return cached(packages[0], file, unpack)


def find_python_packages(module: str, *requirements: str, python: str | pathlib.Path = sys.executable) -> pathlib.Path:
    """Returns a folder for PYTHONPATH with these packages of PyPI, which conda-forge lacks. Raises LookupError if they cannot be installed."""
    def install(folder: pathlib.Path) -> None:
        run(python, "-m", "pip", "install", "--quiet", "--target", folder, *requirements)
    name = "+".join(["python-{}.{}".format(*version_of(python, "--version")), *requirements])
    return cached(name.replace("==", "-"), module, install).parent


def run(*command: str | pathlib.Path, cwd: pathlib.Path | None = None) -> str:
    try:
        return subprocess.run(command, check=True, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=INSTALL_SECONDS, cwd=cwd, env=ENVIRONMENT).stdout
    except (OSError, subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
        raise LookupError(f"{command[0]} cannot install it: {str(getattr(error, 'stdout', None) or error)[-2000:]}") from error


def cache_folder() -> pathlib.Path:
    return pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "redoubt-tests"


def install_with_retries(folder: pathlib.Path, install: Callable[[pathlib.Path], None]) -> None:
    """Starts again in an empty folder after a command has failed. A missing program or a timeout is final."""
    for pause in (*RETRY_PAUSES, None):
        shutil.rmtree(folder, ignore_errors=True)
        try:
            return install(folder)
        except LookupError as error:
            if pause is None or not isinstance(error.__cause__, subprocess.CalledProcessError):
                raise
            print(f"{error}\nTrying again in {pause} s.", file=sys.stderr)
            time.sleep(pause)


def cached(name: str, file: str, install: Callable[[pathlib.Path], None]) -> pathlib.Path:
    """The file in the folder of that name, which `install` fills where it is not there yet, in its own place: its path may be in scripts."""
    cache = cache_folder()
    folder, half = cache / name, cache / f"{name}.half"  # the latter is there while it is filled, and after one that was cut short
    if (folder / file).exists() and not half.exists():
        return folder / file
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / f"{name}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests that run side by side share the folder
        if half.exists() or not (folder / file).exists():
            half.touch()
            install_with_retries(folder, install)
            half.unlink()
    return folder / file
