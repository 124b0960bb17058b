"""One set of regions for all tests of a file that only need them to run, and the fixture `redoubt` of python/, which needs no installation."""
import os
import pathlib
import re
import socket
import sys
from unittest import mock

import pytest

import evidence
from cluster import BINARY, Cluster

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "python"))
os.environ.setdefault("REDOUBT_BINARY", BINARY)
pytest_plugins = ["pytest_redoubt.plugin"]


@pytest.fixture(scope="module")
def running():
    with Cluster() as cluster:
        yield cluster.start().wait_idle()


@pytest.fixture
def fresh():
    """Prepared, not started: for tests that kill."""
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def nowhere(monkeypatch):
    """Returns a URL that refuses connections. It is the proxy for HTTPS, so that a call to AWS fails on this machine."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{reserved.getsockname()[1]}"
        monkeypatch.setenv("https_proxy", url)
        yield url


@pytest.fixture
def own_redoubt():
    """An instance for one test. Its nodes stop in order, so LeakSanitizer checks them. A reset of the shared instance kills them instead."""
    from pytest_redoubt import Redoubt
    with Redoubt.launch() as instance:
        yield instance


@pytest.fixture(scope="session", autouse=True)
def sanitizers_are_silent():
    """`redoubt dev` restarts a node that a sanitizer has ended, so a test could pass although the node's output has a report.
    The output goes to a named file, so that a failed case keeps it."""
    from pytest_redoubt.process import Process
    stop = Process.stop

    def open_log(mode, prefix):
        return open(evidence.create(prefix) / "dev.log", mode)

    def stop_and_check(process):
        stop(process)
        evidence.discard(pathlib.Path(process._log.name).parent)
        assert not re.search(r"\w+Sanitizer|: runtime error: ", process.output()), process.output()
    with (mock.patch.object(Process, "stop", stop_and_check), mock.patch("pytest_redoubt.process.OUTPUT_BYTES", 1 << 24),
          mock.patch("pytest_redoubt.process.tempfile", mock.Mock(TemporaryFile=open_log))):
        yield


@pytest.fixture
def fresh_hosts():
    """Ends the faults that a simulated test has left behind."""
    import cure_tests
    yield
    cure_tests.reset_hosts()
