"""`redoubt run` (docs/run.md)."""
import contextlib
import ctypes
import http.server
import json
import os
import pathlib
import pty
import re
import resource
import select
import shlex
import signal
import subprocess
import tempfile
import threading
import time
import uuid

import pytest

from app_commands import refusal, run, without
from cluster import BINARY, WAIT_SECONDS, Cluster, eventually, wait_in_sync
from timing import within

EAST, WEST = "us-east-1", "eu-west-1"
NOBODY = 65534
IDLE = "read line"
# Bash can delay or lose a trap whose signal arrives around `read`.
TRAPPING = "while :; do sleep 0.05; done"
as_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


@pytest.fixture(scope="module")
def regions():
    with Cluster([EAST, WEST]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def api(regions):
    client = regions.client(EAST)
    client.create_secret(Name="word", SecretString="hunter2")
    return client


@pytest.fixture(scope="module")
def env(regions, api):
    return aimed(regions, EAST)


def aimed(regions, *names):
    return {**without(regions.environment(), "AWS_ENDPOINT", "AWS_REGION", "AWS_DEFAULT_REGION", "XDG_RUNTIME_DIR"),
            "REDOUBT_ENDPOINTS": ",".join(f"{name}={regions.endpoint(name)}" for name in names)}


def create(api, value, **more):
    name = f"run/{uuid.uuid4()}"
    api.create_secret(Name=name, **{"SecretBinary" if isinstance(value, bytes) else "SecretString": text_of(value)}, **more)
    return name


def put(api, name, value):
    api.put_secret_value(SecretId=name, SecretString=text_of(value))


def text_of(value):
    return json.dumps(value) if isinstance(value, dict) else value


def variables(env, *options):
    return dict(entry.split(b"=", 1) for entry in run(env, "run", *options, "--", "/usr/bin/env", "-0").stdout.split(b"\0")[:-1])


def state(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


def children(pid):
    return [int(child) for child in subprocess.run(["pgrep", "-P", str(pid)], capture_output=True).stdout.split()]


class Running(subprocess.Popen):
    """`redoubt run` with a shell script as its program, without a terminal."""

    def __init__(self, env, *options, script, before=()):
        super().__init__([*before, BINARY, "run", *map(str, options), "--", "bash", "--norc", "-c", script], env=env, bufsize=0,
                         start_new_session=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def line(self, stream=None):
        stream = stream or self.stdout
        assert select.select([stream], [], [], WAIT_SECONDS)[0], "no output"
        return stream.readline().decode().removesuffix("\n")

    def reports(self, words):
        while words not in (line := self.line(self.stderr)):
            assert line, f"ended without reporting {words}"
        return line

    def __exit__(self, *error):
        self.kill()
        super().__exit__(*error)


@pytest.fixture(params=["replaced", "supervised"])
def mode(request):
    return ["--env", "PW=word"] + (["--watch"] if request.param == "supervised" else [])


# ---- starting ----

def test_values_arrive_byte_for_byte(env, api):
    config = create(api, '{"A": "x=\\"\\u00e9\\n", "N": 1.10, "empty": "", "HTTPS_PROXY": "p", "inner": {"B": "b"}}')
    binary = create(api, b"\xff\x01")
    found = variables({**env, "N": "old", "KEPT": "k"}, "--env-from", config, "--env-from", f"{config}#inner", "--env", f"RAW={binary}",
                      "--env", f"HTTPS_PROXY={config}#HTTPS_PROXY", "--env", "PATH=word")
    expected = {b"A": 'x="é\n'.encode(), b"N": b"1.10", b"empty": b"", b"HTTPS_PROXY": b"p", b"B": b"b", b"RAW": b"\xff\x01",
                b"KEPT": b"k", b"PATH": b"hunter2"}
    assert expected.items() <= found.items()
    assert variables(env, "--env-from", config, "--prefix", "APP_")[b"APP_HTTPS_PROXY"] == b"p"
    ordinary = {name: "v" for name in ("LD_SDK_KEY", "NODE_ENV", "PYTHONUNBUFFERED", "GIT_TOKEN", "DATABASE_PATH", "AWS_ACCESS_KEY_ID")}
    found = variables({**env, "AWS_CREDENTIAL_EXPIRATION": "2099-01-01T00:00:00Z"}, "--env-from", create(api, ordinary))
    assert all(found[name.encode()] == b"v" for name in ordinary) and b"AWS_SECRET_ACCESS_KEY" not in found
    assert run(env, "run", "--env", "PW=word", "echo", "--watch", "-h", "--").stdout == b"--watch -h --\n"
    assert run(env, "run", "--watch", "--env", "PW=word", "-h").stdout.startswith(b"usage: redoubt run")


def test_names_and_later_sources(env, api):
    shared = create(api, {"A": "shared", "B": "shared", "C": "shared", "api-key": "k", "db.url": "u", "x=y": "odd", "PATH": "p"})
    options = ["--env", "C=word", "--env-from", shared, "--env-from", create(api, {"B": "own", "C": "own"}), "--env", f"my.path={shared}#PATH"]
    expected = {b"A": b"shared", b"B": b"own", b"C": b"hunter2", b"api-key": b"k", b"db.url": b"u", b"my.path": b"p", b"PATH": env["PATH"].encode()}
    found = variables(env, *options)
    assert expected.items() <= found.items() and b"x" not in found
    assert b"'x=y'" in run(env, "run", *options, "true").stderr and run(env, "run", *options, "--env", f"X={shared}#x=y", "true").stderr == b""


@pytest.mark.parametrize("token", ["TOKEN", "TOKEN_FILE"])
def test_the_credentials_of_a_container(env, tmp_path, token):
    class Endpoint(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            key = {"AccessKeyId": env["AWS_ACCESS_KEY_ID"], "SecretAccessKey": env["AWS_SECRET_ACCESS_KEY"], "Expiration": "2099-01-01T00:00:00Z"}
            self.send_response(200 if self.headers["Authorization"] == "open" else 401)
            self.end_headers()
            self.wfile.write(json.dumps(key).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Endpoint) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        (tmp_path / "token").write_text("open")
        bare = {**without(env, "AWS_ACCESS", "AWS_SECRET"), "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://127.0.0.1:{server.server_port}/key"}
        given = {f"AWS_CONTAINER_AUTHORIZATION_{token}": "open" if token == "TOKEN" else str(tmp_path / "token")}
        assert variables(bare | given, "--env", "PW=word")[b"PW"] == b"hunter2"
        assert "HTTP status 401" in refusal(bare, "run", "--env", "PW=word", "true", status=125)
        bare["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://credentials.invalid/key"
        assert "must be an https URL" in refusal(bare, "run", "--env", "PW=word", "true", status=125)
        server.shutdown()


def test_the_program_does_not_start_without_all_its_secrets(env, api, tmp_path):
    def keys(*names):
        return ["--env-from", create(api, {name: "hunter2" for name in names})]

    (tmp_path / "taken").write_text("mine")
    large = create(api, "x" * 65536)
    cases = [
        (["--env", "A=missing"], 125, "cannot read missing"),
        (["--env", "A=word#k"], 125, "not a JSON object"),
        (["--env-from", "word"], 125, "not a JSON object"),
        (["--env", f"A={create(api, b'hunter2' + bytes(1))}"], 125, "NUL byte"),
        (keys("PATH\0x"), 125, "not a JSON object"),
        (keys("PRELOAD") + ["--prefix", "LD_"], 125, "may not set LD_PRELOAD"),
        *((keys(name), 125, f"may not set {name},")
          for name in ("LD_PRELOAD", "PATH", "BASH_ENV", "NODE_OPTIONS", "https_proxy", "https.proxy", "SUDO_ASKPASS")),
        ([f"--env=V{n}={large}" for n in range(100)], 125, "variables exceed"),
        (["--file", f"{tmp_path}/taken=word"], 125, "exists already"),
        (["--file", f"{tmp_path}/no/file=word"], 125, "Create the folder"),
        (["--file", f"{tmp_path}/./file=word"], 125, "twice"),
        (["--user", "no-such-user"], 125, "no user"),
        (["--user", "4294967295:1"], 125, "no user"),
        (["--user", "54321"], 125, "group is unknown"),
        (["--env", "PW=word"], 2, "sets PW twice"),
        (["--env", "1A=word"], 2, "not the name of a variable"),
        (["--env", "word"], 2, "NAME=SECRET"),
        ([f"--env=V{n}=s{n}" for n in range(100)], 2, "at most 100 secrets"),
        (["--file-mode", "0666"], 2, "only the owner may write"),
        (["--file-owner", "no-such-user"], 125, "no user"),
        (["--spread", "1m"], 2, "needs --watch"),
        (["--signal", "HUP"], 2, "needs --watch"),
        (["--watch", "--signal", "HOP"], 2, "not a signal")]
    for options, status, words in cases:
        message = refusal(env, "run", "--env", "PW=word", "--file", f"{tmp_path}/file=word", *options, "echo", "started", status=status)
        assert words in message and "hunter2" not in message and "xxxx" not in message, options
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("taken", "mine")]
    assert "cannot read missing" in refusal(env, "run", "--env", "A=missing", "--", "echo", "started", status=125)


def test_the_exit_status_passes_through(env, mode, tmp_path):
    run(env, "run", *mode, "--", "sh", "-c", "exit 42", status=42)
    run(env, "run", *mode, "--", "sh", "-c", "kill -USR1 $$", status=-signal.SIGUSR1)
    assert "No such file" in refusal(env, "run", *mode, "--", "no-such-program", status=127)
    assert "Permission denied" in refusal(env, "run", *mode, "--", tmp_path, status=126)


def test_the_program_inherits_what_the_command_inherited(env, mode):
    def prepare():
        os.umask(0o027)
        os.close(0)
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2])
        resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))

    with open(os.devnull) as extra:
        for command in (["grep", "-hE", "^(Umask|Sig(Blk|Ign)|Max core)", "/proc/self/status", "/proc/self/limits"],
                        ["ls", "/proc/self/fd"], ["printenv", "SSLKEYLOGFILE"]):
            direct, ours = (subprocess.check_output([*before, *command], env={**env, "SSLKEYLOGFILE": os.devnull},
                                                    preexec_fn=prepare, pass_fds=[extra.fileno()])
                            for before in ([], [BINARY, "run", *mode, "--"]))
            assert ours == direct
    with Running(env, *mode, script="echo $((LISTEN_PID - $$))", before=["sh", "-c", 'LISTEN_PID=$$ exec "$@"', "sh"]) as program:
        assert program.line() == "0"


def test_signals_pass_through(env, mode):
    with Running(env, *mode, script=f"trap 'echo hup' HUP; trap 'echo usr1' USR1; trap 'exit 7' TERM; echo ready; {TRAPPING}") as program:
        assert program.line() == "ready"
        os.killpg(program.pid, signal.SIGHUP)
        assert program.line() == "hup"
        program.send_signal(signal.SIGUSR1)
        assert program.line() == "usr1"
        program.terminate()
        assert (program.wait(WAIT_SECONDS), program.stdout.read()) == (7, b"")


@pytest.mark.parametrize("send, survives", [(os.killpg, False), (os.kill, True)])
def test_only_a_signal_for_the_group_reaches_the_children(env, mode, send, survives):
    """The shell runs its trap only when its child has ended."""
    with Running(env, *mode, script="trap 'exit 7' TERM; sh -c 'echo $$; exec sleep 100'") as program:
        child = int(program.line())
        send(program.pid, signal.SIGTERM)
        if survives:
            time.sleep(0.3)
            assert state(child) != "Z"
            os.kill(child, signal.SIGKILL)
        assert program.wait(WAIT_SECONDS) == 7


def test_ctrl_c_and_job_control_on_a_terminal(env, tmp_path):
    (tmp_path / "program").write_text(
        "import signal\n"
        "signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGUSR1])\n"
        "print('got', input('ready\\n'), flush=True)\n"
        "while (info := signal.sigwaitinfo([signal.SIGINT, signal.SIGUSR1])).si_signo == signal.SIGINT:\n"
        "    print('forwarded' if info.si_pid else 'interrupted', flush=True)\n"
        "raise SystemExit(5)\n")
    master, slave = pty.openpty()
    shown = bytearray()

    def expect(keys, text):
        start = len(shown)
        os.write(master, keys.encode())
        while text.encode() not in shown[start:]:
            assert select.select([master], [], [], WAIT_SECONDS)[0], shown
            shown.extend(os.read(master, 4096))

    with subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "-i"], env={**env, "HISTFILE": os.devnull},
                          stdin=slave, stdout=slave, stderr=slave) as shell:
        os.close(slave)
        try:
            command = [BINARY, "run", "--file", f"{tmp_path}/file=word", "--", "/usr/bin/python3", "-S", f"{tmp_path}/program"]
            expect(shlex.join(command) + "\n", "ready")
            [ours] = children(shell.pid)
            expect("\x1a", "Stopped")
            assert sorted(state(pid) == "T" for pid in children(ours)) == [False, True]
            expect("fg\n", "--file")
            expect("typed\n", "got typed")
            expect("\x03", "interrupted")
            os.kill(ours, signal.SIGUSR1)
            expect("echo status $?\n", "status 5")
            assert b"forwarded" not in shown and not (tmp_path / "file").is_symlink()
        finally:
            os.close(master)


def test_a_shell_gets_the_terminal_again_after_a_restart(env, api):
    name = create(api, "first")
    master, slave = pty.openpty()
    shown = bytearray()

    def expect(keys, text):
        start = len(shown)
        os.write(master, keys.encode())
        while text.encode() not in shown[start:]:
            assert b"Stopped" not in shown and select.select([master], [], [], WAIT_SECONDS)[0], shown
            shown.extend(os.read(master, 4096))

    with subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "-i"], env={**env, "HISTFILE": os.devnull}, stdin=slave, stdout=slave, stderr=slave):
        os.close(slave)
        try:
            expect(f"PS1='<$PW>' {BINARY} run --watch --stop-timeout 1 --env PW={name} -- bash --norc\n", "<first>")
            for value in ("second", "third"):
                api.put_secret_value(SecretId=name, SecretString=value)
                expect("", f"<{value}>")
                expect("echo $((6 * 7))\n", "42")
            expect("exit 5\n", "exit")
            expect("echo status $?\n", "status 5")
        finally:
            os.close(master)


@as_root
def test_another_user_gets_the_secrets_and_not_the_key(env):
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o1777)
        script = f"echo $(id -u) $(id -G) $USER $PW $(cat {folder}/file) ${{AWS_SECRET_ACCESS_KEY-none}}; cat /proc/$PPID/environ || echo refused"
        done = run(env, "run", "--user", "nobody", "--env", "PW=word", "--file", f"{folder}/file=word", "--", "sh", "-c", script)
        assert done.stdout.decode() == f"{NOBODY} {NOBODY} nobody hunter2 hunter2 none\nrefused\n" and os.listdir(folder) == []
        os.symlink(f"/.{folder}", f"{folder}/link")
        through_link = ["run", "--user", "nobody", "--file", f"{folder}/link/link/file=word", "--", "cat", f"{folder}/file"]
        assert run(env, *through_link).stdout == b"hunter2"
        os.lchown(f"{folder}/link", NOBODY, NOBODY)
        assert "belongs to another user" in refusal(env, *through_link, status=125)
        os.chmod(folder, 0o700)
        refusal({**env, "PATH": f"{folder}:/usr/bin"}, "run", "--user", "nobody", "--env", "PW=word", "--", "no-such-program", status=127)
    assert run(env, "run", "--user", "54321:54322", "--env", "PW=word", "--", "id").stdout == b"uid=54321 gid=54322 groups=54322\n"


@as_root
def test_as_the_first_process_of_a_container(env, nowhere):
    container = ["unshare", "--pid", "--kill-child", "--mount-proc"]
    script = f"orphan=$(sleep 0.05 >&- & echo $!); while [ -e /proc/$orphan ]; do sleep 0.01; done; echo $PPID; {IDLE}"
    with Running(env, "--env", "PW=word", "--watch", script=script, before=container) as program:
        assert program.line() == "1"
        os.kill(children(program.pid)[0], signal.SIGTERM)
        assert program.wait(WAIT_SECONDS) == 128 + signal.SIGTERM
    with Running(env, "--env", "PW=word", "--endpoint", nowhere, "--timeout", "1h", script="true", before=container) as program:
        def is_stopped():
            for pid in children(program.pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGTERM)
            return program.poll() is not None
        eventually(is_stopped)
        assert program.returncode == 128 + signal.SIGTERM


# ---- files ----

@pytest.mark.parametrize("end", ["exit", "kill", "kill_group"])
def test_files_go_with_the_program(env, api, tmp_path, end):
    data, path = bytes(range(256)) * 256, tmp_path / "key.pem"
    with Running(env, "--file", f"{path}={create(api, data)}", script="sleep 600 & echo $$ $!; read line; kill $!") as program:
        pids, real = program.line().split(), path.resolve()
        assert (path.read_bytes(), real.name, real.stat().st_mode & 0o777, real.parent.stat().st_mode & 0o777) == (data, "key.pem", 0o400, 0o700)
        assert subprocess.check_output(["stat", "-f", "-c", "%T", real]) == b"tmpfs\n"
        {"exit": program.stdin.close, "kill": program.kill, "kill_group": lambda: os.killpg(program.pid, signal.SIGKILL)}[end]()
        eventually(lambda: not path.is_symlink() and not real.parent.exists() and all(state(pid) == "Z" for pid in pids))


def test_a_lack_of_descriptors_is_reported_as_such(env, tmp_path):
    options = [f"--file={tmp_path}/{n}=word" for n in range(9)]
    for limit in (20, 21, 22):  # Each file needs three descriptors.
        with Running(env, *options, script="true", before=["prlimit", f"--nofile={limit}"]) as program:
            assert "oo many open files" in program.line(program.stderr) and program.wait(WAIT_SECONDS) == 125
    assert not os.listdir(tmp_path)


def test_a_path_is_exclusive_and_leftovers_are_removed(env):
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
        os.mkdir(f"{folder}/.redoubt-run-foreign", 0o700)
        with Running(env, "--file", f"{folder}/file=word", script=f"echo $$; {IDLE}") as program:
            pid = int(program.line())
            assert "another `redoubt run`" in refusal(env, "run", "--file", f"{folder}/file=word", "--", "true", status=125)
            run(env, "run", "--file", f"{folder}/other=word", "--", "true")
            for helper in set(children(program.pid)) - {pid}:
                os.kill(helper, signal.SIGKILL)
        eventually(lambda: state(pid) == "Z")
        assert pathlib.Path(folder, "file").read_text() == "hunter2" and not os.readlink(f"{folder}/file").startswith("/")
        assert run(env, "run", "--file", f"{folder}/file=word", "--", "cat", f"{folder}/file").stdout == b"hunter2"
        assert os.listdir(folder) == [".redoubt-run-foreign"]


@as_root
@pytest.mark.slow
def test_without_room_in_memory(env, api, tmp_path):
    def after(setup):
        return ["unshare", "--mount", "sh", "-ec", f'{setup}; exec "$@"', "sh"]

    if subprocess.check_output(["stat", "-f", "-c", "%T", "/tmp", tmp_path]).count(b"tmpfs") == 0:
        with Running(env, "--file", f"{tmp_path}/file=word", script="echo started",
                     before=after("for p in /dev/shm /run; do mount -t tmpfs -o ro none $p; done")) as program:
            program.reports("must not lie on a disk")
            assert (program.wait(WAIT_SECONDS), program.stdout.read()) == (125, b"")
    name = create(api, "old")
    script = (f"cd {tmp_path}; head -c 8192 /dev/zero > filler; trap 'cat file; echo' HUP; echo ready; "
              f"read line; cat file; echo; rm filler; {TRAPPING}")
    with Running(env, "--file", f"{tmp_path}/file={name}", "--watch", "--signal", "HUP", script=script,
                 before=after(f"mount -t tmpfs -o size=12k none {tmp_path}")) as program:
        assert program.line() == "ready"
        put(api, name, "new")
        program.reports("No space left")
        program.stdin.write(b"\n")
        assert (program.line(), program.line()) == ("old", "new")


def test_no_value_is_in_a_process_list_a_log_or_on_a_disk(regions, env, api, tmp_path):
    first, second = (f"canary-{uuid.uuid4()}" for _ in range(2))
    name = create(api, {"PW": first})
    with Running({**env, "HOME": str(tmp_path), "TMPDIR": str(tmp_path)}, "--env-from", name, "--file", f"{tmp_path}/file={name}", "--watch",
                 script=f"echo $PW; {IDLE}") as program:
        assert program.line() == first
        put(api, name, f'{{"PW": {second}}}')
        log = program.reports("syntax error")
        put(api, name, {"PW": second})
        assert program.line() == second
        seen = subprocess.check_output(["ps", "-eww", "-o", "args"])
        if os.geteuid() == 0:
            seen += pathlib.Path(f"/proc/{program.pid}/environ").read_bytes()
        for folder in (tmp_path, regions.node_folder(EAST)):
            for path in pathlib.Path(folder).rglob("*"):
                with contextlib.suppress(FileNotFoundError):
                    seen += path.read_bytes() if path.is_file() and not path.is_symlink() and path.stat().st_size < 1 << 24 else b""
        program.terminate()
        seen += log.encode() + program.stderr.read() + pathlib.Path(regions.log_path(EAST)).read_bytes()
    assert name.encode() in seen and first.encode() not in seen and second.encode() not in seen


# ---- changes ----

def test_a_rotation_reaches_a_program_in_another_region(regions, api):
    name = create(api, {"password": "0"}, AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(api, name, [WEST])
    with Running(aimed(regions, WEST), "--env", f"PW={name}#password", "--watch", script=f"echo $PW; {IDLE}") as program:
        assert program.line() == "0"
        for password in "123":
            put(api, name, {"password": password})
            with within(1, "a rotation's way to the restarted program"):
                assert program.line() == password


def test_only_a_real_change_has_an_effect(env, api, tmp_path):
    config, key, path = create(api, {"A": "1", "B": "2"}), create(api, {"pem": "old", "note": "x"}), tmp_path / "file"
    script = f"trap 'echo $$ signalled $(cat {path})' HUP; echo $$ started $A; {TRAPPING}"
    with Running(env, "--env-from", config, "--file", f"{path}={key}#pem", "--watch", "--signal", "sighup", script=script) as program:
        pid = program.line().split()[0]
        put(api, config, {"B": "2", "A": "1"})
        put(api, key, {"pem": "old", "note": "y"})
        with open(path) as before:
            put(api, key, {"pem": "new"})
            assert (program.line(), before.read()) == (f"{pid} signalled new", "old")
        put(api, config, {"A": "3"})
        assert program.line().endswith(" started 3") and state(pid) == "Z"


def test_files_can_change_without_a_signal(env, api, tmp_path):
    name, path = create(api, "0"), tmp_path / "file"
    with Running(env, "--file", f"{path}={name}", "--watch", "--signal", "none", script=f"echo started; read line; cat {path}") as program:
        assert program.line() == "started"
        for value in "12":
            put(api, name, value)
            eventually(lambda: path.read_text() == value)
        assert (program.communicate(b"\n", WAIT_SECONDS)[0], program.returncode) == (b"2", 0)


def test_two_changes_arrive_together_and_the_folder_gets_an_event(env, api, tmp_path):
    names, libc = [create(api, "1"), create(api, "1")], ctypes.CDLL(None)
    options = [f"--file={tmp_path}/{i}={name}" for i, name in enumerate(names)]
    with Running(env, *options, "--watch", "--settle", "3s", script=f"echo $(cat {tmp_path}/[01]); {IDLE}") as program:
        assert program.line() == "11"
        with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
            assert libc.inotify_add_watch(events.fileno(), bytes(tmp_path), 0x80) > 0  # IN_MOVED_TO
            for name in names:
                put(api, name, "2")
                time.sleep(0.5)
            assert program.line() == "22"
            assert re.findall(rb"[01](?=\0{15})", events.read(4096)) == [b"0", b"1"]
        assert sorted(path.name for path in tmp_path.glob("*")) == ["0", "1"]


def test_restarts_can_be_spread(env, api):
    name = create(api, "1")
    with contextlib.ExitStack() as stack:
        programs = [stack.enter_context(Running(env, "--env", f"A={name}", "--watch", "--spread", "4s", script=f"echo $EPOCHREALTIME; {IDLE}"))
                    for _ in range(12)]
        assert all(program.line() for program in programs)
        put(api, name, "2")
        times = [float(program.line()) for program in programs]
    assert max(times) - min(times) > 0.8  # by chance, twelve delays lie closer together once in four million runs


@as_root
def test_workers_of_another_user_can_read_a_file(env):
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        reader = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "cat", f"{folder}/f"]
        assert run(env, "run", "--file", f"{folder}/f=word", "--", *reader, status=1).stdout == b""
        for options in (["--file-owner", str(NOBODY)], ["--file-owner", f"0:{NOBODY}", "--file-mode", "0440"]):
            assert run(env, "run", "--file", f"{folder}/f=word", *options, "--", *reader).stdout == b"hunter2"


def test_a_restart_ends_the_children_and_kills_after_the_timeout(env, api, tmp_path):
    name = create(api, "polite")
    script = f"[ $(cat {tmp_path}/file) = stubborn ] && trap '' TERM; setsid sleep 60 & echo $!; wait"
    with Running(env, "--file", f"{tmp_path}/file={name}", "--watch", "--stop-timeout", "1", script=script) as program:
        first = program.line()
        put(api, name, "stubborn")
        second = program.line()
        assert state(first) == "Z"
        with within(3, "a restart by force", at_least=0.99):
            put(api, name, "polite")
            third = program.line()
        assert state(second) == "Z" and "--stop-timeout" in program.reports("killing")
        os.kill(int(third), signal.SIGKILL)
        assert program.wait(WAIT_SECONDS) == 0


@pytest.mark.parametrize("first", ["change", "sigterm"])
def test_a_program_that_is_told_to_end_is_not_restarted(env, api, tmp_path, first):
    name = create(api, "old")
    script = f"trap 'echo term' TERM; echo started; until [ -e {tmp_path}/end ]; do sleep 0.05; done; exit 9"
    with Running(env, "--file", f"{tmp_path}/file={name}", "--watch", "--stop-timeout", "1h", script=script) as program:
        assert program.line() == "started"
        if first == "sigterm":
            program.terminate()
            assert program.line() == "term"
        put(api, name, "new")
        program.reports("has a new value")
        if first == "change":
            assert program.line() == "term"
            program.terminate()
            assert program.line() == "term"
        (tmp_path / "end").touch()
        assert (program.wait(WAIT_SECONDS), program.stdout.read()) == (9, b"")


def test_an_unusable_secret_stops_neither_the_program_nor_other_changes(env, api):
    config, other = create(api, {"A": "1"}), create(api, "1")
    with Running(env, "--env-from", config, "--env", f"B={other}", "--watch", "--settle", "0", script=f"echo $A $B; {IDLE}") as program:
        assert program.line() == "1 1"
        put(api, config, {"A": "2", "LD_PRELOAD": "x.so"})
        assert "keeps the value" in program.reports("may not set LD_PRELOAD")
        put(api, other, "2")
        assert program.line() == "1 2"
        put(api, config, {"A": "2", "b c": "x"})
        assert "left out" in program.reports("'b c'") and program.line() == "2 2"
        api.delete_secret(SecretId=other)
        program.reports(f"cannot read {other}")
        put(api, config, {"A": "3"})
        assert program.line() == "3 2"
        api.restore_secret(SecretId=other)
        program.reports(f"{other} is usable again")
        put(api, other, "4")
        assert program.line() == "3 4"


def test_a_read_that_failed_is_repeated_without_another_change(regions, env, api):
    """The policy hides the value, but not the change."""
    name = create(api, "old")
    iam = regions.client(EAST, service="iam")

    def allow(*actions):
        statement = {"Effect": "Allow", "Action": [f"secretsmanager:{action}" for action in actions], "Resource": "*"}
        iam.put_user_policy(UserName="reader", PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))

    iam.create_user(UserName="reader")
    allow("GetSecretValue")
    key = iam.create_access_key(UserName="reader")["AccessKey"]
    reader = {**env, "AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    with Running(reader, "--env", f"PW={name}", "--watch", script=f"echo $PW; {IDLE}") as program:
        assert program.line() == "old"
        allow("DescribeSecret")
        put(api, name, "new")
        program.reports("not authorized")
        allow("DescribeSecret", "GetSecretValue")
        assert program.line() == "new"


@pytest.mark.slow
def test_the_program_outlives_its_region_and_never_goes_back():
    with Cluster([EAST, WEST]) as regions:
        regions.start()
        east, west = regions.client(EAST), regions.client(WEST)
        name, marker = (create(east, "1", AddReplicaRegions=[{"Region": WEST}]) for _ in range(2))
        for each in (name, marker):
            wait_in_sync(east, each, [WEST])
        with Running(aimed(regions, EAST, WEST), "--env", f"PW={name}", "--env", f"M={marker}", "--watch", "--timeout", "1h",
                     script=f"echo $PW $M; {IDLE}") as program:
            assert program.line() == "1 1"
            regions.kill(WEST)
            time.sleep(0.01)  # The next version must have a later date.
            put(east, name, "2")
            assert program.line() == "2 1"
            regions.kill(EAST)
            program.reports("cannot watch")
            regions.start(WEST)
            west.stop_replication_to_replica(SecretId=marker)
            put(west, marker, "2")
            assert program.line() == "2 2"
