"""The helpers that start and stop servers must neither make a correct server look faulty nor leave one running."""
import socket

import pytest

from clock import Clock
from cluster import Cluster, eventually
from databases import free_port
from settings import edit

REGION = "us-east-1"


def test_a_timed_wait_under_a_moved_clock_is_not_reported_as_a_race():
    """An audit sink that fails waits in pthread_cond_timedwait(), which libfaketime and ThreadSanitizer both intercept."""
    with Cluster([REGION]) as cluster, socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        edit(cluster.config(REGION), audit={"http": f"http://127.0.0.1:{not_listening.getsockname()[1]}/"})
        cluster.start(env=Clock(cluster.folder).environment())
        cluster.client(REGION).create_secret(Name="audited", SecretString="v")
        eventually(lambda: "audit.sink_failed" in cluster.log_path(REGION).read_text(), what="a sink that waits to retry")
        cluster.stop(REGION)  # fails on a sanitizer's report


def test_a_node_can_be_stopped_while_it_is_starting():
    with Cluster([REGION]) as cluster:
        for _ in range(3):
            cluster.start(wait=False)
            cluster.stop(REGION)  # fails unless the exit status is 0


def test_a_free_port_stays_reserved_for_its_server():
    address = ("127.0.0.1", free_port())
    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.bind(address)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(address)
    with socket.create_server(address):
        socket.create_connection(address).close()


def test_a_failed_stop_leaves_no_server_running():
    cluster = Cluster([REGION, "us-west-2"]).start()
    first, second = cluster.processes.values()
    first.kill()
    first.wait()
    with pytest.raises(AssertionError, match="died by itself"):
        cluster.close()
    was_running = second.poll() is None
    second.kill()
    assert not was_running
