"""The process that changes passwords in databases, against real servers of PostgreSQL and MariaDB (and MySQL, where there is one: databases.py)."""
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

import pytest

from cluster import BINARY, Cluster, eventually
from databases import ADMIN, ADMIN_PASSWORD, free_port, kinds
from test_authorities import another_authority, system_trusts
from timing import within

ROOT = pathlib.Path(__file__).resolve().parents[2]
OUTCOMES = re.findall(r"^X\((\w+),", (ROOT / "rotation" / "database" / "database_outcome.def").read_text(), re.M)
ACTS = [act.lower() for act in re.findall(r"^    DATABASE_(LOG_IN|PREPARE|CHANGE|END_FORMER|GIVE),$",
                                          (ROOT / "rotation" / "database" / "database.h").read_text(), re.M)]
NAMES = ["app", "a\"b'c\\", "`x`; DROP TABLE y; --", "ünï cödé@home"]
OLD, NEW, NEWER = "old-" + "o" * 28, "new-'\\\"%s" + "n" * 23, "newer" + "r" * 27


@pytest.fixture(scope="module", params=kinds().values(), ids=kinds().keys())
def server(request):
    with request.param() as running:
        yield running


@pytest.fixture(scope="module", params=[engine for engine in kinds() if engine != "postgres"])
def mysql_server(request):
    with kinds()[request.param]() as running:
        yield running


def ask(server, act, address="127.0.0.1", ca=None, begin=(), **secrets):
    """Its answer to a task: the outcome's name, in small letters. `begin` is a command that starts the process."""
    task = {"act": ACTS.index(act), "address": address, "ca": str(ca or server.ca), **secrets}
    done = subprocess.run([*begin, BINARY, "database-child"], input=json.dumps(task), env={"PATH": "/usr/bin", "LANG": "C.UTF-8"}, text=True,
                          capture_output=True, timeout=60)
    assert done.returncode == 0 and not done.stderr
    return OUTCOMES[json.loads(done.stdout)["outcome"]].lower()


def literal(server, text):
    """Of PostgreSQL and of MariaDB with its usual settings."""
    return "'" + (text if server.engine == "postgres" else text.replace("\\", "\\\\")).replace("'", "''") + "'"


def name_of(server, user):
    if server.engine == "postgres":
        return '"' + user.replace('"', '""') + '"'
    return literal(server, user) + "@'%'"


def make(server, user, password=OLD, grants=""):
    """A user, anew, who may look at one table."""
    drop(server, user)
    name = name_of(server, user)
    if server.engine == "postgres":
        server.run(f"CREATE ROLE {name} LOGIN PASSWORD {literal(server, password)}; CREATE TABLE IF NOT EXISTS shelf (n int);"
                   f"GRANT SELECT ON shelf TO {name}")
    else:
        server.run(f"CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE IF NOT EXISTS shop.shelf (n int);"
                   f"CREATE USER {name} IDENTIFIED BY {literal(server, password)}; GRANT SELECT ON shop.shelf TO {name}; {grants}")


def drop(server, user):
    if server.engine == "postgres":
        if server.run(f"SELECT 1 FROM pg_roles WHERE rolname = {literal(server, user)}"):
            server.run(f"DROP OWNED BY {name_of(server, user)}; DROP ROLE {name_of(server, user)}")
    else:
        server.run(f"DROP USER IF EXISTS {name_of(server, user)}")


def may_read(server, user, password):
    return server.ask("SELECT count(*) FROM " + ("shelf" if server.engine == "postgres" else "shop.shelf"), user, password).returncode == 0


def working(server, user):
    return [password for password in (OLD, NEW, NEWER) if server.can_log_in(user, password)]


@pytest.mark.parametrize("user", NAMES)
def test_a_single_user(server, user):
    """Every act, and again; whoever comes late finds it done."""
    make(server, user)
    old, new = server.secret(user, OLD), server.secret(user, NEW)
    assert ask(server, "log_in", next=old) == "done"
    assert ask(server, "log_in", next=new) == "login_refused"
    assert ask(server, "log_in", next=new, current=old) == "done"
    assert ask(server, "prepare", next=new, current=old) == "done"
    assert working(server, user) == [OLD], "he may have one password only"
    for _ in range(2):
        assert ask(server, "change", next=new, current=old) == "done"
        assert working(server, user) == [NEW]
    assert ask(server, "end_former", next=new) == "done"
    assert working(server, user) == [NEW] and may_read(server, user, NEW)


def test_the_previous_password_helps(server):
    """After a rotation that moved the labels and did not get to the database."""
    make(server, "app")
    assert ask(server, "change", next=server.secret("app", NEWER), current=server.secret("app", NEW)) == "login_refused"
    assert ask(server, "change", next=server.secret("app", NEWER), current=server.secret("app", NEW),
               previous=server.secret("app", OLD)) == "done"
    assert working(server, "app") == [NEWER]


@pytest.mark.parametrize("user", NAMES)
def test_two_passwords(mysql_server, user):
    server = mysql_server  # a role of PostgreSQL has one password
    right = "APPLICATION_PASSWORD_ADMIN" if server.engine == "mysql" else "CREATE USER"
    make(server, user, grants=f"GRANT {right} ON *.* TO {name_of(server, user)}")
    old, new, newer = (server.secret(user, password) for password in (OLD, NEW, NEWER))
    assert ask(server, "prepare", next=new, current=old) == "done"
    assert working(server, user) == [OLD, NEW]
    assert ask(server, "change", next=new, current=old) == "done"
    assert working(server, user) == [OLD, NEW]
    # A rotation that never ended; the next one takes the place of its password.
    assert ask(server, "prepare", next=newer, current=old) == "done"
    assert NEWER in working(server, user) and len(working(server, user)) == 2
    for _ in range(2):
        assert ask(server, "end_former", next=newer) == "done"
        assert working(server, user) == [NEWER]


@pytest.mark.parametrize("user", NAMES)
def test_a_master_gives(server, user):
    """The other user is made with the same rights; from then on both get passwords in turn."""
    other, master = user + "_clone", server.secret(ADMIN, ADMIN_PASSWORD)
    make(server, user)
    drop(server, other)
    current = server.secret(user, OLD)
    for password in (NEW, NEWER):
        assert ask(server, "give", next=server.secret(other, password), current=current, master=master) == "done"
        assert working(server, other) == [password] and working(server, user) == [OLD]
        assert may_read(server, other, password)
    assert ask(server, "give", next=server.secret(user, NEW), current=server.secret(other, NEWER), master=master) == "done"
    assert working(server, other) == [NEWER] and may_read(server, user, NEW)
    drop(server, other)


def test_what_a_master_does_not_do(server):
    make(server, "app")
    drop(server, "app_clone")
    clone, master = server.secret("app_clone", NEW), server.secret(ADMIN, ADMIN_PASSWORD)
    # Who does not know the password of a user does not get another one with his rights.
    assert ask(server, "give", next=clone, current=server.secret("app", NEWER), master=master) == "login_refused"
    assert ask(server, "give", next=clone, current=server.secret("app", OLD), master=server.secret(ADMIN, NEW)) == "master_refused"
    make(server, "weak")
    assert ask(server, "give", next=clone, current=server.secret("app", OLD), master=server.secret("weak", OLD)) == "clone_refused"
    assert not working(server, "app_clone")


def test_rights_of_every_kind(mysql_server):
    """MySQL's and MariaDB's own: roles, grant options, limits, the TLS that is asked for; and an account that was begun and has none yet."""
    server = mysql_server  # in PostgreSQL, these rights are a membership
    make(server, "app", grants="CREATE ROLE IF NOT EXISTS keeper; GRANT INSERT ON shop.shelf TO keeper; GRANT keeper TO app@'%';"
         "GRANT UPDATE (n) ON shop.shelf TO app@'%' WITH GRANT OPTION;" +
         ("SET DEFAULT ROLE keeper FOR app@'%';" if server.engine == "mariadb" else "SET DEFAULT ROLE keeper TO app@'%';") +
         "ALTER USER app@'%' REQUIRE SSL WITH MAX_USER_CONNECTIONS 7")
    drop(server, "app_clone")
    server.run("CREATE USER app_clone@'%' " + ("ACCOUNT LOCK PASSWORD EXPIRE" if server.engine == "mariadb" else "PASSWORD EXPIRE ACCOUNT LOCK"))
    assert ask(server, "give", next=server.secret("app_clone", NEW), current=server.secret("app", OLD),
               master=server.secret(ADMIN, ADMIN_PASSWORD)) == "done"

    def rights(user):
        rows = server.run(f"SHOW GRANTS FOR {user}@'%'; SHOW CREATE USER {user}@'%'")
        return sorted(re.sub(r"IDENTIFIED .*?(?=DEFAULT ROLE|REQUIRE|$)", "", "".join(row), flags=re.S).replace(f"`{user}`", "?") for row in rows)
    assert rights("app_clone") == rights("app")
    assert "MAX_USER_CONNECTIONS 7" in str(rights("app")) and "REQUIRE SSL" in str(rights("app"))
    server.run("INSERT INTO shop.shelf VALUES (1)", "app_clone", NEW)
    # What an administrator takes away from the first user, the second one loses too.
    server.run("REVOKE SELECT ON shop.shelf FROM app@'%'")
    assert ask(server, "give", next=server.secret("app_clone", NEWER), current=server.secret("app", OLD),
               master=server.secret(ADMIN, ADMIN_PASSWORD)) == "done"
    assert not may_read(server, "app_clone", NEWER)


def test_a_server_that_asks_for_no_password():
    """Whatever the password, it would seem to work, and the secret would get one that nobody has set."""
    with kinds()["postgres"]() as server:
        make(server, "app")
        rules = server.data / "pg_hba.conf"
        rules.write_text("host all app 127.0.0.1/32 trust\n" + rules.read_text())
        server.run("SELECT pg_reload_conf()")
        eventually(lambda: server.can_log_in("app", NEW), 10, what="a login with any password")
        assert ask(server, "change", next=server.secret("app", NEW), current=server.secret("app", OLD)) == "no_password"


def test_the_other_user_has_no_more_rights():
    """Who may make users makes one that is called like the clone of somebody mightier."""
    with kinds()["postgres"]() as server:
        server.run("CREATE ROLE great SUPERUSER LOGIN PASSWORD 'his own'")
        make(server, "great_clone")
        assert ask(server, "give", next=server.secret("great", NEW), current=server.secret("great_clone", OLD),
                   master=server.secret(ADMIN, ADMIN_PASSWORD)) == "other_has_more"
        assert server.can_log_in("great", "his own")
        server.run("GRANT great TO great_clone")  # as the clones are that are made here
        assert ask(server, "give", next=server.secret("great", NEW), current=server.secret("great_clone", OLD),
                   master=server.secret(ADMIN, ADMIN_PASSWORD)) == "done"


def test_tls(server):
    """The certificate is for localhost: the name is what is verified, and the address what is connected to."""
    make(server, "app")
    secret = server.secret("app", OLD)
    assert ask(server, "log_in", next=secret | {"ssl": True}) == "done"
    assert ask(server, "log_in", next=secret | {"ssl": True, "host": "elsewhere.example"}) == "no_tls"
    assert ask(server, "log_in", next=secret | {"ssl": True}, ca="/etc/ssl/certs/ca-certificates.crt") == "no_tls"
    assert ask(server, "log_in", next=secret | {"host": "elsewhere.example"}) == "done"
    assert ask(server, "log_in", next=secret | {"ssl": False}) == "done"


def test_given_authorities_replace_the_systems(server, tmp_path):
    make(server, "app")
    begin, secret = system_trusts(server.ca, tmp_path), server.secret("app", OLD) | {"ssl": True}
    assert ask(server, "log_in", begin=begin, next=secret, ca="/etc/ssl/certs/ca-certificates.crt") == "done"
    assert ask(server, "log_in", begin=begin, next=secret, ca=another_authority(tmp_path)) == "no_tls"


def test_authorities_as_windows_saves_them(server, tmp_path):
    make(server, "app")
    text = pathlib.Path(server.ca).read_text().replace("\n", "\r\n")
    for number, encoding in enumerate(["utf-8-sig", "utf-16"]):
        ca = tmp_path / f"{number}.pem"
        ca.write_bytes(text.encode(encoding))
        assert ask(server, "log_in", ca=ca, next=server.secret("app", OLD) | {"ssl": True}) == "done", encoding


def test_without_tls():
    for kind in kinds().values():
        with kind(tls=False) as server:
            make(server, "app")
            secret = server.secret("app", OLD)
            assert ask(server, "log_in", next=secret | {"ssl": True}) == "no_tls"
            if server.engine != "mysql":  # which makes a certificate of its own
                assert ask(server, "log_in", next=secret) == "done"


def test_no_server_and_a_slow_one(server):
    make(server, "app")
    secret = server.secret("app", OLD)
    assert ask(server, "change", next=server.secret("app", NEW) | {"port": free_port()}, current=secret) == "unreachable"
    server.pause()
    try:
        with within(20, "one attempt at a server that does not answer"):
            assert ask(server, "change", next=server.secret("app", NEW), current=secret) == "unreachable"
    finally:
        server.resume()
    assert working(server, "app") == [OLD]


def flood(listener):
    """A PostgreSQL server that takes every password, and answers the first question with rows without end."""
    def message(kind, body):
        return kind + struct.pack("!I", len(body) + 4) + body

    client, _ = listener.accept()
    with client:
        for answer in (b"N", message(b"R", struct.pack("!II", 5, 0)), message(b"R", bytes(4)) + message(b"Z", b"I"), message(b"T", b"\0\1x\0" + bytes(18))):
            if not client.recv(65536):
                client, _ = listener.accept()  # now without TLS
                client.recv(65536)
            client.sendall(answer)
        row = message(b"D", struct.pack("!HI", 1, 1 << 20) + bytes(1 << 20))
        try:
            while True:
                client.sendall(row)
        except OSError:
            pass


def test_a_server_that_answers_without_end():
    """What the client library keeps of it is bounded, long before the machine is out of memory."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=flood, args=[listener], daemon=True).start()
        secret = {"engine": "postgres", "host": "localhost", "port": listener.getsockname()[1], "username": "app", "password": OLD}
        task = {"act": ACTS.index("log_in"), "address": "127.0.0.1", "ca": "/dev/null", "next": secret}
        child = subprocess.Popen([BINARY, "database-child"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={"PATH": "/usr/bin"})
        child.stdin.write(json.dumps(task).encode())
        child.stdin.close()
        time.sleep(3)  # the server would end it after a minute
        is_bounded = "libasan" not in pathlib.Path(f"/proc/{child.pid}/maps").read_text()  # it needs more by itself
        os.kill(child.pid, signal.SIGKILL)
        _, _, used = os.wait4(child.pid, 0)
        child.returncode = -9
        child.stdout.close()
        assert used.ru_maxrss < 256 * 1024 or not is_bounded


WITHOUT_LANDLOCK = """import errno, os, sys, seccomp
calls = seccomp.SyscallFilter(seccomp.ALLOW)
calls.add_rule(seccomp.ERRNO(errno.ENOSYS), "landlock_create_ruleset")
calls.load()
os.execv(sys.argv[1], sys.argv[1:])"""


def test_a_kernel_without_landlock_is_logged_once():
    with Cluster(["us-east-1"]) as cluster:
        command = cluster.command("us-east-1")
        cluster.command = lambda node: [sys.executable, "-c", WITHOUT_LANDLOCK, *command]
        client = cluster.start().client("us-east-1")
        for name in ("a", "b"):
            login = {"engine": "postgres", "host": "127.0.0.1", "port": free_port(), "username": "app", "password": "first"}
            client.create_secret(Name=name, SecretString=json.dumps(login))
            client.rotate_secret(SecretId=name, RotationLambdaARN="redoubt-single-user", RotationRules={"AutomaticallyAfterDays": 7})
        eventually(lambda: cluster.log_path("us-east-1").read_text().count("event=rotation.failed") >= 2)
        assert cluster.log_path("us-east-1").read_text().count("event=rotation.unconfined") == 1


def test_no_task():
    for text in ("", "{}", "x" * 70000):
        done = subprocess.run([BINARY, "database-child"], input=text, text=True, capture_output=True, timeout=60)
        assert (done.returncode, done.stdout, done.stderr) == (0, '{"outcome":1,"code":""}\n', "")


def test_the_log_has_no_password(server):
    """The servers log every statement here."""
    make(server, "app")
    first, second = "L0g" + "x" * 29, "L0g" + "y" * 29
    assert ask(server, "change", next=server.secret("app", first), current=server.secret("app", OLD)) == "done"
    assert ask(server, "give", next=server.secret("app_clone", second), current=server.secret("app", first),
               master=server.secret(ADMIN, ADMIN_PASSWORD)) == "done"
    logged = "".join(path.read_text(errors="replace") for path in (server.log, server.folder / "general.log") if path.exists())
    assert "ALTER" in logged
    assert first not in logged and second not in logged
