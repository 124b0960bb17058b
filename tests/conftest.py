"""Settings for all pytest files, and the lines by which they report a failure to tests/run (runner/build.py)."""
import gc
import json
import os
import pathlib
import shutil
import sys

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parent / "process"))

import evidence  # noqa: E402
import repeats  # noqa: E402

EXIT_SKIPPED = 77  # SKIP_RETURN_CODE in suite.cmake
CASES = json.loads(os.environ.pop("REDOUBT_TEST_CASES", "[]"))  # tests/run names the cases that it repeats
BEGAN = pytest.StashKey()
notes = []  # the lines for tests/run

# With the default threshold, the collector spends a fifth of a test's processor time on botocore's models.
gc.set_threshold(50_000)
# Debian's AWS CLI brings the optional module awscrt, which takes a fifth of a second to load. Without it, botocore signs in Python.
sys.modules.setdefault("awscrt", None)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    """pytest's own folders are numbered, and the next three processes would remove this one's."""
    config.option.basetemp = config.option.basetemp or evidence.begin() / "tmp"


def pytest_sessionstart(session):
    """The folder is announced first, because ctest kills a test that hangs."""
    if evidence.root:
        print(f"FOLDER: {evidence.root}", flush=True)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    if CASES:
        items[:] = repeats.select(items, CASES)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    began = item.stash.setdefault(BEGAN, call.start)
    if report.failed:
        evidence.keep()
        lines = evidence.important_lines(evidence.logs_since(began))
        reason = repeats.why_final(item, call.excinfo.value, report, lines) if call.excinfo else "an unexpected success"
        notes.extend([f"FINAL: {item.name}: {reason}" if reason else f"REPEAT: {item.name}", *(f"LOG: {line}" for line in lines)])
    if call.when == "teardown":
        evidence.sweep()


def pytest_warning_recorded(warning_message, nodeid):
    if str(warning_message.message).startswith("LATE: "):
        notes.append(f"REPEAT: {nodeid.partition('::')[2]}")


def pytest_terminal_summary(terminalreporter):
    for note in dict.fromkeys(notes):
        terminalreporter.write_line(note)


def pytest_sessionfinish(session, exitstatus):
    """Makes ctest report a file with a skipped case as Skipped instead of Passed."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if exitstatus == pytest.ExitCode.OK and reporter.stats.get("skipped"):
        session.exitstatus = EXIT_SKIPPED


def pytest_unconfigure():
    if evidence.root and not evidence.kept:
        shutil.rmtree(evidence.root, ignore_errors=True)
