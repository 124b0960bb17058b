"""The start, the reset and the stop of `redoubt dev --test`, and the options that let programs drive `redoubt dev`."""
import concurrent.futures
import contextlib
import errno
import json
import os
import pathlib
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import threading

import boto3
import pytest
from botocore.exceptions import ClientError
from pytest_redoubt import ControlError, Redoubt

from cluster import BINARY, START_SECONDS, eventually
from dev import read_env, state_of
from timing import within
from seed import IS_LONG

EAST, WEST = REGIONS = ["us-east-1", "eu-west-1"]
pytestmark = pytest.mark.redoubt(regions=REGIONS)


def launch(*options, regions=(EAST,), **settings):
    return Redoubt.launch(program=BINARY, regions=regions, options=[str(option) for option in options], **settings)


@contextlib.contextmanager
def running(*options, **environment):
    """Yields the process of `redoubt dev --json` and its announcement."""
    command = [BINARY, "dev", "--json", "--port", "0", "--regions", EAST, *map(str, options)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          env={**os.environ, **{name: str(value) for name, value in environment.items()}}) as process:
        try:
            output = process.stdout.read()
            assert output.count("\n") == 1, process.stderr.read()
            yield process, json.loads(output)
        finally:
            process.terminate()


def refusal(*options, status=1):
    done = subprocess.run([BINARY, "dev", "--regions", EAST, *map(str, options)], capture_output=True, text=True, timeout=60)
    assert done.returncode == status, done
    return done.stderr


def children(pid):
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def have_ended(pids):
    return all(state_of(pid) in (None, "Z") for pid in pids)


def names(redoubt, region=EAST):
    return [secret["Name"] for secret in redoubt.client(region).list_secrets()["SecretList"]]


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def node_ports(folder):
    # The instance may be deleting its trash folder.
    configs = [pathlib.Path(path, "redoubt.conf") for path, _, names in os.walk(folder) if "redoubt.conf" in names and ".trash" not in path]
    lines = (line for config in configs for line in config.read_text().splitlines())
    addresses = [line.split()[-1].rsplit(":", 1) for line in lines if line.startswith("listen = ")]
    assert {host for host, _ in addresses} == {"127.0.0.1"}
    return [int(port) for _, port in addresses]


# ---- readiness ----

def test_the_announcement_and_the_env_file(redoubt):
    said = redoubt.process.announcement
    url, folder = f"http://127.0.0.1:{said['port']}", pathlib.Path(said["data"])
    assert said == {"ready": True, "endpoint": url, "port": said["port"], "regions": REGIONS, "endpoints": {EAST: url, WEST: url},
                    "account": "123456789012", "data": str(folder), "env": str(folder / "env"), "pid": redoubt.process.pid,
                    "access_key_id": "test", "secret_access_key": "test"}
    env = read_env(folder)
    assert env["AWS_ACCESS_KEY_ID"] == env["AWS_SECRET_ACCESS_KEY"] == "test"
    assert {"REDOUBT_TEST_ENDPOINT", "REDOUBT_ENDPOINT_EU_WEST_1"} <= set(env)
    assert {value for name, value in env.items() if "ENDPOINT" in name} == {url}
    with pytest.raises(ClientError, match="signature"):
        redoubt.client(credentials={"AccessKeyId": "test", "SecretAccessKey": "wrong"}).list_secrets()


def check_every_service_at_once(redoubt, rounds):
    """The clients exist before the reset, so that the first request follows it immediately. None of them retries."""
    clients = {(region, service): redoubt.client(region, service) for region in REGIONS for service in ("secretsmanager", "sts", "iam", "kms")}
    sessions = {}
    checks = [lambda region: sessions.update({region: clients[region, "sts"].get_session_token()["Credentials"]}),
              lambda region: clients[region, "iam"].create_user(UserName=region),
              lambda region: clients[region, "kms"].create_key(),
              lambda region: clients[region, "secretsmanager"].create_secret(
                  Name=region, SecretString="v", AddReplicaRegions=[{"Region": other} for other in REGIONS if other != region])]
    logged = redoubt.process.output_size()
    for first in range(rounds):
        redoubt.reset()
        for i in range(len(checks)):
            for region in reversed(REGIONS):
                checks[(first + i) % len(checks)](region)
    # Each region accepts the other's session, so both have had the same session key from the beginning.
    for region, other in (REGIONS, reversed(REGIONS)):
        reader = redoubt.client(region, credentials=sessions[other])
        eventually(lambda: clients[other, "secretsmanager"].describe_secret(SecretId=other)["ReplicationStatus"][0]["Status"] == "InSync")
        assert reader.get_secret_value(SecretId=other)["SecretString"] == "v"
    assert "directory.copy" not in redoubt.process.output(logged)


def test_ready_means_that_every_service_works_in_every_region(redoubt):
    check_every_service_at_once(redoubt, rounds=4)


def test_a_region_does_not_wait_for_a_peer_that_is_killed_right_after_a_reset(redoubt):
    for killed, survivor in (REGIONS, reversed(REGIONS)):
        client = redoubt.client(survivor)
        redoubt.reset()
        redoubt.kill(killed)
        with within(1.2, "the first read"):
            assert client.list_secrets()["SecretList"] == []


def test_three_nodes_with_the_other_options():
    with launch("--tls", "--account", "111122223333", "--throttle", "100", "--lambda-endpoint", "http://127.0.0.1:9", "--bind", "0.0.0.0",
                regions=REGIONS, nodes=3) as redoubt:
        said = redoubt.process.announcement
        assert said["endpoint"] == f"https://localhost:{said['port']}"
        assert redoubt.client(WEST, "sts").get_caller_identity()["Account"] == said["account"] == "111122223333"
        assert len(set(node_ports(said["data"]))) == 6 * 4
        redoubt.kill(f"{EAST}/0")
        redoubt.pause(f"{WEST}/1")
        check_every_service_at_once(redoubt, rounds=1)


# ---- reset ----

def test_a_reset_undoes_everything(redoubt):
    redoubt.client().create_secret(Name="old", SecretString="v", AddReplicaRegions=[{"Region": WEST}])
    redoubt.client(EAST, "iam").create_user(UserName="ann")
    redoubt.advance("2d")
    redoubt.inject("ThrottlingException")
    redoubt.partition(EAST, WEST)
    redoubt.pause(EAST)
    redoubt.kill(WEST)
    redoubt.reset()
    faults = redoubt.faults()
    assert [node["state"] for node in faults["nodes"]] == ["running", "running"] and faults["links"] == []
    assert redoubt.requests() == [] and redoubt.errors() == [] and redoubt.control("clock")["offset_ms"] == 0
    assert names(redoubt, EAST) == names(redoubt, WEST) == [] and redoubt.client(WEST, "iam").list_users()["Users"] == []
    with pytest.raises(ControlError, match="hard") as refused:
        redoubt.control("reset", hard=True)
    assert refused.value.status == 400


def test_requests_and_calls_wait_for_a_reset(redoubt):
    client, stop = redoubt.client(WEST), threading.Event()

    def keep_asking():
        """Only a request that a node has already received can be lost, and each reset kills the nodes once."""
        answered = lost = 0
        while not stop.is_set():
            try:
                answered += client.list_secrets()["SecretList"] == []
            except ClientError:
                raise
            except Exception:
                lost += 1
        return answered, lost

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        asking = pool.submit(keep_asking)
        try:
            list(pool.map(lambda _: redoubt.reset(), range(4)))
        finally:
            stop.set()
        answered, lost = asking.result()
    assert answered > 0 and lost <= 4


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
def test_a_reset_works_after_somebody_has_signalled_the_helper_processes(redoubt, how):
    pid = redoubt.process.pid
    eventually(lambda: len(children(pid)) == 5, what="the launcher, two nodes and two standbys")
    redoubt.faults()  # The dev process answers only when it no longer waits for the launcher.
    victims = children(pid)
    for child in victims:
        os.kill(child, how)
    eventually(lambda: all(state_of(child) in (None, "T") for child in victims))
    for _ in range(2):
        redoubt.reset()
        assert names(redoubt, WEST) == []


@pytest.mark.slow
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
def test_a_signal_to_the_launcher_while_it_forks_leaves_no_stray_process(how):
    """The launcher forks the standbys right after a reset. The signal comes as soon as the dev process has adopted the first one."""
    with launch(regions=REGIONS) as redoubt:
        pid = redoubt.process.pid
        for _ in range(20 if IS_LONG else 6):
            with within(10, "three resets"):
                for _ in range(3):
                    redoubt.reset()
            eventually(lambda: len(children(pid)) == 5, what="the launcher, two nodes and two standbys")
            known = set(children(pid))
            launcher = children(pid)[0]  # The list is in order of age, and a reset has replaced the nodes and the standbys.
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                resetting = pool.submit(redoubt.reset)
                eventually(lambda: set(children(pid)) - known, every=0, what="a new standby")
                os.kill(launcher, how)
                resetting.result()


def usage(redoubt):
    pid, folder = redoubt.process.pid, redoubt.process.announcement["data"]
    eventually(lambda: len(children(pid)) == 5 and not os.path.exists(f"{folder}/test-mode.trash"), what="the work after a reset")
    launcher = children(pid)[0]
    memory_kib = sum(int(line.split()[1]) for process in (pid, launcher)
                     for line in pathlib.Path(f"/proc/{process}/status").read_text().splitlines() if line.startswith("RssAnon:"))
    table_sizes = [line for process in (pid, launcher) for line in pathlib.Path(f"/proc/{process}/status").read_text().splitlines()
                   if line.startswith("FDSize:")]
    disk_kib = int(subprocess.run(["du", "-sk", folder], capture_output=True, text=True).stdout.split()[0])
    return memory_kib, table_sizes, disk_kib


@pytest.mark.slow
def test_resets_leak_nothing(redoubt):
    """The processes forbid debugging, so only the size of their tables of descriptors is visible."""
    client = redoubt.client()

    def work(rounds):
        for _ in range(rounds):
            client.create_secret(Name="a", SecretString="v", AddReplicaRegions=[{"Region": WEST}])
            redoubt.reset()
        return usage(redoubt)

    (memory_kib, tables, _), (later_memory_kib, later_tables, disk_kib) = work(20), work(300 if IS_LONG else 75)
    assert later_tables == tables and disk_kib < 4096
    if "libasan" not in subprocess.run(["ldd", BINARY], capture_output=True, text=True).stdout:  # The sanitizer keeps freed memory.
        assert later_memory_kib < memory_kib + (1024 if IS_LONG else 256)


def test_a_stop_ends_a_request_that_a_node_has_not_answered():
    """With sanitizers, the exit status also shows that the request's memory was freed."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool, running("--test") as (process, said):
        redoubt = Redoubt.attach(said["endpoint"])
        node = redoubt.faults()["nodes"][0]["pid"]
        os.kill(node, signal.SIGSTOP)  # The front knows nothing about this pause, so it relays the request.
        eventually(lambda: state_of(node) == "T")
        waiting = pool.submit(redoubt.client().list_secrets)
        eventually(redoubt.requests, what="the request's arrival")
        process.terminate()
        assert process.wait(START_SECONDS) == 0, process.stderr.read()
        assert waiting.exception() is not None and not os.path.exists(said["data"])


# ---- ports ----

def test_the_ports_of_a_killed_node_stay_reserved(redoubt):
    redoubt.kill(EAST)
    for port in node_ports(pathlib.Path(redoubt.process.announcement["data"]) / EAST):
        with socket.socket() as other, pytest.raises(OSError) as failure:
            other.bind(("127.0.0.1", port))
        assert failure.value.errno == errno.EADDRINUSE
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", port))
    redoubt.start(EAST)
    assert names(redoubt) == []


def test_eight_instances_at_once():
    starts = 100 if IS_LONG else 8

    def use(number):
        with launch(regions=REGIONS) as redoubt:
            client = redoubt.client(WEST)
            client.create_secret(Name=str(number), SecretString="v")
            assert [secret["Name"] for secret in client.list_secrets()["SecretList"]] == [str(number)]
            assert "level=error" not in redoubt.process.output() and "ended" not in redoubt.process.output()
        return redoubt.process.announcement["data"]

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        folders = set(pool.map(use, range(starts)))
    assert len(folders) == starts and not any(map(os.path.exists, folders))


def test_a_taken_port_is_reported_at_once(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        for options in (["--test"], ["--data", tmp_path / "data"]):
            with within(3, "the refusal"):
                message = refusal("--port", port, *options)
            assert f"127.0.0.1:{port}" in message and "--port 0" in message
    assert os.listdir(tmp_path) == ["data"]


def test_an_ordinary_dev_on_free_ports_after_it_was_killed(tmp_path):
    def client(said):
        env = read_env(tmp_path)
        assert env["AWS_ENDPOINT_URL"] == said["endpoint"] == said["endpoints"][EAST] and "REDOUBT_TEST_ENDPOINT" not in env
        assert env["AWS_SECRET_ACCESS_KEY"] not in json.dumps(said) and "secret_access_key" not in said
        return boto3.client("secretsmanager", region_name=EAST, endpoint_url=said["endpoint"], aws_access_key_id=env["AWS_ACCESS_KEY_ID"],
                            aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])

    with running("--data", tmp_path) as (process, said):
        client(said).create_secret(Name="kept", SecretString="v")
        process.kill()
    with running("--data", tmp_path, "--stop-on-eof") as (process, said):
        assert client(said).get_secret_value(SecretId="kept")["SecretString"] == "v"
        process.stdin.close()
        assert process.wait(START_SECONDS) == 0 and read_env(tmp_path)["AWS_SECRET_ACCESS_KEY"] not in process.stderr.read()


# ---- folders ----

def test_a_later_start_removes_only_abandoned_folders(tmp_path):
    parent = tmp_path / ("a path that is too long for the address of a socket " * 3)
    kept, foreign = parent / "redoubt-test-kept00", parent / "redoubt-test-mine00"
    foreign.mkdir(parents=True, mode=0o700)
    (foreign / "lock").touch()
    with running("--test", "--data", kept), running("--test", TMPDIR=parent) as (killed, abandoned):
        processes = children(killed.pid)
        killed.kill()
    eventually(lambda: have_ended(processes), what="the end of the nodes and their helpers")
    copy = pathlib.Path(abandoned["data"] + ".saved")
    subprocess.run(["cp", "-a", abandoned["data"], copy], check=True)
    with running("--test", TMPDIR=parent) as (_, first), running("--test", TMPDIR=parent) as (_, second):
        eventually(lambda: not os.path.exists(abandoned["data"]))
        for said in (first, second):
            assert pathlib.Path(said["data"]).parent == parent
            Redoubt.attach(said["endpoint"]).reset()
    assert set(parent.iterdir()) == {kept, foreign, copy} and (kept / "credentials").exists()


def test_an_instance_ends_with_a_killed_test_runner(tmp_path):
    script = ("import json, os, signal; from pytest_redoubt import Redoubt\n"
              f"print(json.dumps(Redoubt.launch(program={str(BINARY)!r}, regions=[{EAST!r}]).process.announcement), flush=True)\n"
              "os.kill(os.getpid(), signal.SIGKILL)")
    done = subprocess.run([sys.executable, "-B", "-c", script], capture_output=True, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})
    said = json.loads(done.stdout)
    eventually(lambda: have_ended([said["pid"]]))
    assert not os.path.exists(said["data"])


@pytest.mark.parametrize("disposition", [signal.SIG_DFL, signal.SIG_IGN], ids=["terminal", "nohup"])
def test_a_hangup_stops_the_instance_unless_it_is_ignored(disposition):
    before = signal.signal(signal.SIGHUP, disposition)
    try:
        with running("--test") as (process, said):
            helpers = children(process.pid)
            for pid in (*helpers, process.pid):  # A closed terminal signals the whole process group.
                os.kill(pid, signal.SIGHUP)
            if disposition == signal.SIG_IGN:
                Redoubt.attach(said["endpoint"]).reset()
            else:
                assert process.wait(START_SECONDS) == 0 and not os.path.exists(said["data"])
                eventually(lambda: have_ended(helpers))
    finally:
        signal.signal(signal.SIGHUP, before)


def test_the_command_for_the_console_can_be_pasted(tmp_path):
    folder = tmp_path / "it's $data"
    with subprocess.Popen([BINARY, "dev", "--test", "--port", "0", "--regions", EAST, "--data", folder, "--stop-on-eof"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        line = next(line for line in process.stdout if line.startswith("For a link to the console"))
        process.communicate()
    assert shlex.split(line)[-2:] == ["--config", str(folder / EAST / "redoubt.conf")]


def test_a_named_folder_keeps_its_data_and_its_settings(tmp_path):
    (tmp_path / "settings.conf").write_text("[node]\nlog_level = info\n")
    (tmp_path / "notes.txt").write_text("mine")
    with launch("--data", tmp_path, regions=REGIONS) as redoubt:
        redoubt.reset()
        for region in REGIONS:
            redoubt.client(region).create_secret(Name="kept", SecretString="v")
    assert "server.started" in redoubt.process.output() and not (tmp_path / "env").exists()
    assert "for the account 123456789012" in refusal("--test", "--port", 0, "--data", tmp_path, "--account", "111122223333")
    with launch("--data", tmp_path) as redoubt:
        assert names(redoubt) == ["kept"]
        redoubt.reset()
    with launch("--data", tmp_path, regions=REGIONS) as redoubt:  # The reset has also deleted the region that was not running.
        assert names(redoubt, EAST) == names(redoubt, WEST) == []
        redoubt.client(WEST, "sts").get_session_token()
    assert (tmp_path / "notes.txt").read_text() == "mine"

    before = files(tmp_path)
    assert "its access key is public" in refusal("--port", 0, "--data", tmp_path)
    assert files(tmp_path) == before
    (tmp_path / "ap-south-1" / "data").mkdir(parents=True)
    assert "ap-south-1 was not created by" in refusal("--test", "--port", 0, "--data", tmp_path, "--regions", f"{EAST},ap-south-1")


def test_files_that_a_user_adds_between_two_runs_survive(tmp_path):
    with launch("--data", tmp_path) as redoubt:
        redoubt.client().create_secret(Name="kept", SecretString="v")
    shutil.copytree(tmp_path / EAST, tmp_path / "backup-1")
    (tmp_path / "trash").mkdir()
    for name in ("trash/photo.jpg", "temporary", "unfinished", "env"):
        (tmp_path / name).write_text("mine")
    assert "env was not created by" in refusal("--test", "--port", 0, "--data", tmp_path)
    (tmp_path / "env").rename(tmp_path / "my.env")
    mine = {path: content for path, content in files(tmp_path).items() if content == b"mine" or tmp_path / "backup-1" in path.parents}
    with launch("--data", tmp_path) as redoubt:
        assert names(redoubt) == ["kept"]
        redoubt.reset()
    assert mine.items() <= files(tmp_path).items()


def test_a_failed_start_leaves_no_socket_and_no_link(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    for name, options in (("ordinary", []), ("test", ["--test"])):
        (tmp_path / name).mkdir(mode=0o700)
        (tmp_path / name / "settings.conf").write_text("[node]\nregion = mine\n")
        assert "sets this itself" in refusal("--port", 0, "--data", tmp_path / name, *options)
    assert [path for path in tmp_path.rglob("*") if path.is_symlink() or path.is_socket()] == []


def test_folders_with_other_data_are_refused(tmp_path):
    ordinary = tmp_path / "ordinary"
    refusal("--start", "no", "--data", ordinary, status=0)
    cases = {ordinary: "a reset would destroy"}
    for name in (f"{EAST}/data/report.txt", "credentials", "test-mode.trash/photo.jpg", "env"):
        folder = tmp_path / str(len(cases))
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text("mine")
        cases[folder] = f"{folder}/{name.partition('/')[0]} was not created by"
    before = files(tmp_path)
    for folder, reason in cases.items():
        assert reason in refusal("--test", "--port", 0, "--data", folder)
    assert files(tmp_path) == before


def test_a_script_waits_for_the_env_file(tmp_path):
    path = tmp_path / "it's env"
    for text in ("DATABASE_URL=mine\n", "unset AWS_PROFILE AWS_SESSION_TOKEN\nexport AWS_SECRET_ACCESS_KEY=of-production\n"):
        path.write_text(text)
        assert "is not an env file" in refusal("--test", "--port", 0, "--env-file", path) and path.read_text() == text
    assert "cannot create" in refusal("--test", "--port", 0, "--env-file", tmp_path / "missing" / "env")
    path.write_text("")
    with running("--test", "--env-file", path) as (process, said):
        shell = subprocess.run(["sh", "-c", f'. {shlex.quote(said["env"])}; echo "$REDOUBT_TEST_ENDPOINT"'], capture_output=True, text=True)
        assert said["env"] == str(path) and shell.stdout.strip() == said["endpoint"]
        leftover = path.read_text()
    assert process.returncode == 0 and not path.exists()
    path.write_text(leftover)
    with running("--test", "--env-file", path) as (_, said):
        assert said["endpoint"] in path.read_text()


def test_a_node_that_cannot_start_ends_the_start(tmp_path):
    (tmp_path / "settings.conf").write_text("[identity]\nweb_providers = missing.json\n")
    message = refusal("--test", "--port", 0, "--data", tmp_path)
    assert "missing.json" in message and f"The node {EAST} has ended" in message


@pytest.mark.parametrize("option", ["--s", "--st", "--sta"])
def test_the_abbreviations_of_earlier_releases_keep_their_meaning(option, tmp_path):
    refusal(option, "no", "--data", tmp_path, status=0)
    assert (tmp_path / EAST / "redoubt.conf").exists()


@pytest.mark.parametrize("option, executions", [("--test", 2), ("--test=yes", 2), ("--te", 2), ("--tls", 1)])
def test_each_spelling_of_test_binds_the_libraries_at_the_start(option, executions):
    """Lazy binding would leave copies of relayed secrets on the stack, so the program executes itself again with LD_BIND_NOW."""
    environment = {**os.environ, "LD_DEBUG": "libs", "LD_BIND_NOW": ""}
    done = subprocess.run([BINARY, "dev", option, "--help"], capture_output=True, text=True, env=environment)
    assert done.stderr.count("transferring control") == executions


@pytest.mark.parametrize("options", [["--test", "--start", "no"], ["--json", "--start", "no"], ["--port", "0", "--start", "no"],
                                     ["--env-file", "env", "--start", "no"], ["--port", "62001"], ["--test", "--port", "65536"],
                                     ["--test", "--port", "0", "--lambda-endpoint", "127.0.0.1:9001"]])
def test_senseless_options_are_refused(options, tmp_path):
    assert options[-2] in refusal(*options, "--data", tmp_path / "data", status=2)
    assert not (tmp_path / "data").exists()
