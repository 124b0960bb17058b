#!/usr/bin/python3
"""Runs the usual linters. They read the files that were added after BEGAN; a file that was only moved is not new.

clang compiles the old files with the warnings that gcc has, and clang-tidy reports those warnings for the new files. Both are slow, so they read
only the files that changed since the previous release. --recent and --unchanged choose fewer or more.
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "process"))
sys.path.insert(0, str(ROOT / "tests" / "runner"))

from npm import installed_client  # noqa: E402
from releases import PREVIOUS, RELEASES  # noqa: E402
from table import previous_submission  # noqa: E402

BEGAN = "2492df2"


def git(*arguments: str) -> list[str]:
    """Raises where the history does not reach back to a release: then nobody can say what is new."""
    return subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def files_since(commit: str, kinds: str) -> set[str]:
    """`kinds` are the letters of git's --diff-filter. Files that git does not track yet count as added."""
    # Without -l0, git stops looking for moved files when very many have been added, and reports old files as new.
    paths = git("diff", "--name-only", f"--diff-filter={kinds}", "-M", "-l0", commit) + git("ls-files", "--others", "--exclude-standard")
    return {path for path in paths if (ROOT / path).is_file()}


def follow(paths: set[str], changes: list[str]) -> set[str]:
    """Returns where the files are after the moves and deletions in `changes`, which are lines of git's --name-status, oldest first."""
    paths = set(paths)
    for _, source, *destination in (line.split("\t") for line in changes):
        if source in paths:
            paths.remove(source)
            paths.update(destination)
    return paths


def new_files() -> set[str]:
    """Moves are followed commit by commit. A single diff would report an old file as new once it has been moved and half of it has changed."""
    changes = git("log", "--reverse", "--format=", "--name-status", "--diff-filter=RD", "-M", "-l0", f"{BEGAN}..HEAD")
    return files_since(BEGAN, "A") - follow(set(git("ls-tree", "-r", "--name-only", BEGAN)), changes)


def new_scripts(suffix: str, interpreter: bytes) -> list[str]:
    """A script is known by its suffix, or by the interpreter in its first line."""
    def is_script(path: str) -> bool:
        with open(ROOT / path, "rb") as file:
            return path.endswith(suffix) or re.match(rb"#!.*\b(%s)\b" % interpreter, file.readline(200)) is not None
    return sorted(path for path in new_files() if not path.startswith("tests/fuzz/corpus/") and is_script(path))


def report(commands: list[list[str]], folder: pathlib.Path) -> int:
    def findings(command: list[str]) -> str:
        done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return f"{done.stdout}{command[-1]}: exit status {done.returncode}\n" if done.returncode else ""
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        found = [text for text in pool.map(findings, commands) if text]
    print("".join(found) + f"{len(commands)} sources, {len(found)} with findings")
    return 1 if found else 0


def changed_code(commit: str) -> set[str]:
    """Returns the C files that are new or changed. A move does not count, nor does a change of #include lines."""
    paths, path = files_since(commit, "A"), ""
    for line in git("diff", "--unified=0", "--diff-filter=MR", "-M", "-l0", commit, "--", "*.c"):
        if line.startswith("+++ b/"):
            path = line.removeprefix("+++ b/")
        elif re.match(r"[+-](?!--|#include|$)", line):
            paths.add(path)
    return paths


def c_sources(options: argparse.Namespace) -> set[str]:
    since = previous_submission() if options.recent else RELEASES[PREVIOUS]
    paths = git("ls-files", "--cached", "--others", "--exclude-standard") if options.unchanged else changed_code(since)
    return {path for path in paths if path.endswith(".c")}


def commands_for_clang(build: pathlib.Path) -> list[dict[str, str]]:
    """Returns the build's compile commands without the option that clang refuses, and with no complaint about warnings that only gcc has."""
    entries = json.loads((build / "compile_commands.json").read_text())
    return [entry | {"command": re.sub(r" -fzero-init-padding-bits=\S+", "", entry["command"]) + " -Wno-unknown-warning-option"} for entry in entries]


def clang(options: argparse.Namespace) -> int:
    sources = {str(ROOT / path) for path in c_sources(options) - new_files()}
    return report([["sh", "-c", f"clang-22 -fsyntax-only -Qunused-arguments {entry['command'].split(' ', 1)[1]}", entry["file"]]
                   for entry in commands_for_clang(options.build) if entry["file"] in sources], options.build)


def clang_tidy(options: argparse.Namespace) -> int:
    paths = sorted(c_sources(options) & new_files())
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "compile_commands.json").write_text(json.dumps(commands_for_clang(options.build)))
        return report([["clang-tidy-22", "--quiet", "-p", folder, path] for path in paths], ROOT)


def flake8(options: argparse.Namespace) -> int:
    return subprocess.run([sys.executable, "-m", "flake8", *new_scripts(".py", b"python3?")], cwd=ROOT).returncode


def mypy(options: argparse.Namespace) -> int:
    """Tests need no types, so findings in the modules of tests/process that benchmarks import are not reported.
    The package and the examples are checked strictly."""
    paths = [path for path in new_scripts(".py", b"python3?")
             if not path.startswith("tests/") or re.match(r"tests/runner/(?!test_|small_project)", path)]
    strict = [path for path in paths if path.startswith(("python/", "examples/"))]

    def check(level: str, files: list[str]) -> int:
        return subprocess.run([sys.executable, "-m", "mypy", f"--{level}", "--ignore-missing-imports", "--follow-imports=silent",
                               "--scripts-are-modules", "--cache-dir", options.build / "mypy" / level, *files],
                              cwd=ROOT, env={**os.environ, "MYPYPATH": "tests/process:python"}).returncode
    return max(check("disallow-untyped-defs", [path for path in paths if path not in strict]), check("strict", strict))


def shellcheck(options: argparse.Namespace) -> int:
    return subprocess.run(["shellcheck", *new_scripts(".sh", b"(ba)?sh")], cwd=ROOT).returncode


def console(options: argparse.Namespace) -> int:
    """Checks the types and the style of the console, and the style of the script that drives the browser and of the example in JavaScript."""
    os.environ["REDOUBT_BUILD"] = str(options.build)
    folder, node = installed_client("browser")
    tools = folder / "node_modules"
    types = subprocess.run([node, str(tools / "typescript" / "bin" / "tsc"), "-p", "console"], cwd=ROOT)
    style = subprocess.run([node, str(tools / "eslint" / "bin" / "eslint.js"), "--config", str(folder / "eslint.config.mjs"),
                            "console/src", "console/build.mjs", "console/bundle.mjs", "tests/process/browser", "examples/javascript"], cwd=ROOT)
    return types.returncode or style.returncode


def main() -> int:
    linters = {linter.__name__: linter for linter in (clang, clang_tidy, flake8, mypy, shellcheck, console)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("linter", choices=linters)
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build", help="a build folder with compile_commands.json")
    parser.add_argument("--unchanged", action="store_true", help="also read the C files that have not changed since the previous release")
    parser.add_argument("--recent", action="store_true", help="read only the C files that have changed since the previous submission")
    options = parser.parse_args()
    return linters[options.linter](options)


if __name__ == "__main__":
    sys.exit(main())
