"""Makes ctest report a file with a skipped case as Skipped instead of Passed."""
import pytest

EXIT_SKIPPED = 77  # SKIP_RETURN_CODE in suite.cmake


def pytest_sessionfinish(session, exitstatus):
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if exitstatus == pytest.ExitCode.OK and reporter.stats.get("skipped"):
        session.exitstatus = EXIT_SKIPPED
