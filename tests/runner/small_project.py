"""A project with a copy of tests/run, whose tests the runner's own tests define."""
import json
import os
import pathlib
import re
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
SHARED = ("run", "suite.cmake", "conftest.py", "pytest.ini", "process/timing.py", "process/seed.py", "process/evidence.py", "process/repeats.py",
          "process/simulator.py", "unit/support/skip.h", "unit/support/timing.h", *(f"runner/{path.name}" for path in ROOT.glob("tests/runner/*.py")))
PRESETS = {"version": 6, "configurePresets": [
    {"name": name, "generator": "Ninja", "binaryDir": f"${{sourceDir}}/{folder}", "cacheVariables": variables}
    for name, folder, variables in (("release", "build", {}), ("dev", "build-dev", {"REDOUBT_SANITIZE": "address"}),
                                    ("tsan", "build-tsan", {"REDOUBT_SANITIZE": "thread"}), ("clang", "build-clang", {"REDOUBT_FUZZ": "ON"}))]}
PYTEST = "suite_pytest(process/it ${CMAKE_SOURCE_DIR}/tests/process/test_it.py RELEASE quick)"
PREAMBLE = """import os, subprocess, time
import pytest
import evidence
from seed import SEED
from timing import assert_duration
def count(name):
    with open('runs', 'a') as file:
        file.write(name + ' ')
    return open('runs').read().split().count(name)
"""
CMOCKA = """add_executable(it it.c)
target_include_directories(it PRIVATE .)
target_link_libraries(it cmocka)
suite_test(unit/it COMMAND it RELEASE quick)"""


class Project:
    def __init__(self, folder):
        self.folder, self.temporary = folder, folder / "tmp"
        self.temporary.mkdir()
        for name in SHARED:
            self.write(f"tests/{name}", "")
            shutil.copy(ROOT / "tests" / name, folder / "tests" / name)
        self.write("scripts/deps", '#!/bin/sh\nshift\necho "$@" >>installed\n').chmod(0o755)
        self.write("CMakePresets.json", json.dumps(PRESETS))

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def define(self, *lines, language="NONE"):
        self.write("CMakeLists.txt", "\n".join(["cmake_minimum_required(VERSION 3.25...4.4)", f"project(small {language})", "enable_testing()",
                                                "include(tests/suite.cmake)", *lines, ""]))

    def define_pytest(self, text, name="process/it", options="RELEASE quick"):
        self.write("tests/process/test_it.py", f"{PREAMBLE}{text}\n")
        self.define(PYTEST.replace("process/it", name).replace("RELEASE quick", options))

    def define_cmocka(self, *bodies, more=()):
        cases = "".join(f"static void case_{i}(void **state) {{ {body} }}\n" for i, body in enumerate(bodies))
        table = ", ".join(f"cmocka_unit_test(case_{i})" for i in range(len(bodies)))
        self.write("it.c", f'#include "tests/unit/support/skip.h"\n#include "tests/unit/support/timing.h"\n{cases}'
                           f"int main(void) {{ const struct CMUnitTest all[] = {{{table}}}; return cmocka_run_group_tests(all, NULL, NULL); }}\n")
        self.define(CMOCKA, *more, language="C")

    def start(self, *arguments, **settings):
        environment = {name: value for name, value in os.environ.items() if name != "CI" and not name.startswith(("REDOUBT_", "PYTEST_"))}
        return subprocess.Popen([self.folder / "tests" / "run", *arguments], env={**environment, "TMPDIR": str(self.temporary), **settings},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)

    def run(self, *arguments, status=0, **settings):
        """Returns the summary, or all output when the run ended without one."""
        process = self.start(*arguments, **settings)
        self.output, _ = process.communicate(timeout=300)
        assert process.returncode == status, self.output
        return self.output.rpartition("== summary")[2]

    def ran(self):
        """Returns "TITLE: TEST TEST..." for each stage of the last run."""
        stages = re.findall(r"(?ms)^== ([^:\n]+): \d+ tests$(.*?)(?=^== )", self.output)
        return [f"{title}: " + " ".join(sorted(re.findall(r"Test +#\d+: (\S+)", text))) for title, text in stages]

    def runs(self):
        """Returns the names that the cases have passed to count(), in order."""
        return (self.folder / "runs").read_text().split()

    def installed(self):
        return set((self.folder / "installed").read_text().split())
