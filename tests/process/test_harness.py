"""The helpers that start and stop servers must neither make a correct server look faulty nor leave one running."""
import socket

import pytest

import background
import programs
from clock import Clock
from cluster import Cluster, create_client, eventually
from databases import free_port
from dev import Dev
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


def test_waiting_for_background_work():
    east, west = "us-east-1", "eu-west-1"
    with Dev(regions=[east, west]) as dev:
        dev.start()
        keys = {name.lower(): dev.env()[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
        dev.fault("delay", east, west, "200ms")
        dev.client(east).create_secret(Name="db", SecretString="s1", AddReplicaRegions=[{"Region": west}])
        dev.wait_idle()
        assert dev.client(west).get_secret_value(SecretId="db")["SecretString"] == "s1"

        iam = create_client("iam", region_name=east, endpoint_url=dev.endpoint(east), **keys)
        iam.create_user(UserName="ann")
        key = iam.create_access_key(UserName="ann")["AccessKey"]
        dev.wait_idle()
        sts = create_client("sts", region_name=west, endpoint_url=dev.endpoint(west), aws_access_key_id=key["AccessKeyId"],
                            aws_secret_access_key=key["SecretAccessKey"])
        assert sts.get_caller_identity()["Arn"].endswith("user/ann")

        dev.fault("partition", east, west)
        iam.create_user(UserName="bob")
        assert background.find_pending(dev.sockets()) == [f"{west} does not have the current identities"]
        dev.client(east).put_secret_value(SecretId="db", SecretString="s2")
        assert background.find_pending(dev.sockets())[0] == f"db has not replicated from {east} to {west}"
        dev.fault("kill", west)
        dev.wait_idle()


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


def test_an_installation_outlasts_a_short_failure_of_its_server(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(programs, "RETRY_PAUSES", (0, 0))
    outcomes = ["false", "false", "true", "false", "false", "false", "true"]

    def install(folder):
        folder.mkdir()  # fails if the previous attempt has left its folder
        programs.run(outcomes.pop(0))
        (folder / "program").touch()
    assert programs.cached("flaky", "program", install).exists()
    with pytest.raises(LookupError, match="cannot install it"):
        programs.cached("broken", "program", install)
    assert outcomes == ["true"]


def test_an_installation_does_not_use_the_proxy_of_a_test(nowhere):
    programs.run("sh", "-c", f'test "$https_proxy" != {nowhere}')
