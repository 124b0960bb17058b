"""Drives CMake, Ninja and ctest. tests/suite.cmake declares each test's tier, programs and packages, and this module reads them back."""
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import xml.etree.ElementTree as ElementTree
from collections.abc import Iterator

JOBS = len(os.sched_getaffinity(0))
TESTS_AT_ONCE = 2 * JOBS + 1  # most tests spend more time waiting than computing
OUTPUT_MAX = 4 << 20  # bytes of a test's output that are searched for skips and missed time limits
CAUSE_LINES, CAUSE_WIDTH = 8, 300
ERROR_LINE = re.compile(r"(?m)^(?:E +\S|FAILED |ERROR |\w*Error\b|\[ +(?:ERROR|LINE) +\]|SUMMARY: ).*")
TOOLCHAINS = {"dev": ["lld"], "clang": ["lld", "clang-14", "libclang-rt-14-dev"]}


class BuildError(Exception):
    """Tests could not be installed, configured, built or started. The first line of the message says which."""


@dataclasses.dataclass
class Test:
    name: str
    programs: list[str]
    packages: list[str]


@dataclasses.dataclass
class Result:
    name: str
    outcome: str  # "passed", "failed" or "skipped"
    skips: list[str]  # where and why cases were skipped
    late: list[str]  # the time limits that the test missed while other tests ran
    cause: list[str]  # the lines of the output and of the logs that are most likely to explain a failure
    cases: list[str]  # the cases of a pytest file that have failed or were late, and may be repeated
    final: list[str]  # the other failed cases, each with the reason against a repetition
    folder: str  # holds the output and the files of a test that has failed

    def may_repeat(self) -> bool:
        """tests/conftest.py decides for each case. A test without such a decision was killed, or is no pytest file."""
        return self.outcome == "failed" and self.name.startswith("process/") and bool(self.cases) and not self.final


def call(what: str, *command: str | pathlib.Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if done.returncode != 0:
        raise BuildError(f"{what} failed\n{done.stdout}{done.stderr}")
    return done.stdout


def install(packages: list[str]) -> None:
    """The script is silent unless a package is missing. Then it shows its progress, and may ask for a password."""
    if packages and subprocess.run(["scripts/deps", "test", *packages]).returncode != 0:
        raise BuildError(f"the installation of {' '.join(packages)} failed")


def compiler_launcher() -> str:
    """Returns the value of CMAKE_C_COMPILER_LAUNCHER, which is empty without ccache. The variables let all clones share one cache."""
    return f"env;CCACHE_BASEDIR={os.getcwd()};CCACHE_NOHASHDIR=1;ccache" if shutil.which("ccache") else ""


def find_cause(output: str) -> list[str]:
    """Prefers the error lines of pytest, Node.js, cmocka and the sanitizers to the end of the output."""
    errors = list(dict.fromkeys(ERROR_LINE.findall(output)))
    return [line[:CAUSE_WIDTH] for line in errors[:CAUSE_LINES] or output.strip().splitlines()[-CAUSE_LINES:]]


def notes(kind: str, output: str) -> list[str]:
    """Returns the lines of one kind that tests/conftest.py has printed."""
    return re.findall(rf"(?m)^{kind}: (.*)", output)


def save_output(output: str) -> str:
    """Writes a failed test's output into the folder that the test has kept, or into a new one. Returns the folder."""
    folder = next(filter(os.path.isdir, notes("FOLDER", output)), None) or tempfile.mkdtemp(prefix="redoubt-")
    pathlib.Path(folder, "output.txt").write_text(output)
    return folder


def read_result(case: ElementTree.Element) -> Result:
    """ctest also calls a test skipped when its program is missing or its fixture has failed. Those are failures."""
    skipped, output = case.find("skipped"), case.findtext("system-out", "")
    if skipped is not None and skipped.get("message", "").startswith("SKIP_RETURN_CODE"):
        outcome = "skipped"
    else:
        outcome = "passed" if case.get("status") == "run" else "failed"
    skips = re.findall(r"(?m)^SKIPPED (?:\[\d+\] )?(.*)", output.replace(f"{os.getcwd()}/", ""))
    cause = find_cause(output) + [line[:CAUSE_WIDTH] for line in notes("LOG", output)[:CAUSE_LINES]]
    return Result(case.attrib["name"], outcome, list(dict.fromkeys(skips)), re.findall(r"\bLATE: (?!\{)(.*)", output), cause,
                  notes("REPEAT", output), notes("FINAL", output), save_output(output) if outcome == "failed" else "")


class Build:
    """The configured folder of a preset of CMakePresets.json."""

    def __init__(self, preset: str) -> None:
        self.preset = preset
        self.folder = pathlib.Path("build" if preset == "release" else f"build-{preset}").resolve()
        install(TOOLCHAINS.get(preset, []))
        call(f"the configuration of the {preset} build", "cmake", "--preset", preset, "-DBUILD_TESTING=ON",
             f"-DCMAKE_C_COMPILER_LAUNCHER={compiler_launcher()}")

    def select(self, title: str, options: list[str]) -> "Stage":
        listing = call("ctest's list of tests", "ctest", "--test-dir", self.folder, *options, "--show-only=json-v1")
        tests = []
        for test in json.loads(listing[listing.index("{"):])["tests"]:
            properties = {entry["name"]: entry["value"] for entry in test["properties"]}
            environment = dict(setting.split("=", 1) for setting in properties["ENVIRONMENT"])
            programs = [os.path.relpath(path, self.folder) for path in properties.get("REQUIRED_FILES", [])]
            tests.append(Test(test["name"], programs, environment["REDOUBT_TEST_PACKAGES"].split()))
        return Stage(title, self.folder, options, tests)


@dataclasses.dataclass(eq=False)
class Stage:
    """The tests that one call of ctest runs."""

    title: str
    folder: pathlib.Path
    options: list[str]
    tests: list[Test]

    def ninja(self) -> list[str]:
        """Returns the command that builds the stage's programs, or an empty list when there are none."""
        programs = sorted({program for test in self.tests for program in test.programs})
        return ["ninja", "-C", str(self.folder), "-j", str(JOBS), *programs] if programs else []

    def prepare(self) -> None:
        install(sorted({package for test in self.tests for package in test.packages}))
        if self.ninja():
            began = time.monotonic()
            output = call("the build", *self.ninja(), "--quiet")
            print(f"{output}built in {time.monotonic() - began:.0f} s", flush=True)

    @contextlib.contextmanager
    def building_ahead(self, following: "Stage | None") -> Iterator[None]:
        """Builds the following stage with the processor time that the tests leave unused. prepare() completes that build at normal priority, and
        reports its errors. The folder of the running tests is never touched."""
        if following is None or following.folder == self.folder or not following.ninja():
            yield
            return
        with subprocess.Popen(["chrt", "--idle", "0", *following.ninja()], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as builder:
            try:
                yield
            finally:
                builder.terminate()

    def run(self) -> list[Result]:
        resources = self.folder / "resources.json"  # limits the tests with BACKGROUND of tests/suite.cmake
        resources.write_text(json.dumps({"version": {"major": 1, "minor": 0}, "local": [{"background": [{"id": "0", "slots": JOBS}]}]}))
        return self.ctest(["-j", str(TESTS_AT_ONCE), "--resource-spec-file", str(resources), *self.options], {"REDOUBT_CROWDED": "1"})

    def run_alone(self, earlier: Result) -> Result:
        """Repeats the cases that have failed or were late, while no other test runs. A missed time limit now fails the test."""
        cases = earlier.cases if all(earlier.cases) else []  # a limit that was missed outside any case has an empty name
        results = self.ctest(["-j", "1", "-R", f"^{re.escape(earlier.name)}$"], {"REDOUBT_TEST_CASES": json.dumps(cases)})
        return next(result for result in results if result.name == earlier.name)

    def ctest(self, options: list[str], environment: dict[str, str]) -> list[Result]:
        report = self.folder / "Testing" / "report.xml"
        report.unlink(missing_ok=True)
        command = ["ctest", "--test-dir", str(self.folder), "--output-on-failure", "--no-label-summary", "--output-junit", str(report),
                   "--test-output-size-passed", str(OUTPUT_MAX), "--test-output-size-failed", str(OUTPUT_MAX), *options]
        status = subprocess.run(command, stdin=subprocess.DEVNULL, env={**os.environ, **environment}).returncode
        results = [read_result(case) for case in ElementTree.parse(report).iter("testcase")] if report.exists() else []
        if status != 0 and not any(result.outcome == "failed" for result in results):
            raise BuildError(f"ctest ended with status {status}")
        return results
