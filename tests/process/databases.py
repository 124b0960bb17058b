"""Real servers of PostgreSQL and MariaDB for tests, each in a temporary folder and on a free port of loopback, with TLS.

    with Postgres() as server:
        server.run("CREATE ROLE app LOGIN PASSWORD 'first'")      # as ADMIN, who may do everything
        server.can_log_in("app", "first")
        server.ca                                                 # the authority of its certificate, which is for localhost

`PgBouncer(server)` is a pooler in front of a PostgreSQL server. `kinds()` gives one server of each kind,
and a MySQL server where REDOUBT_TEST_MYSQL names the folder of an installation (Debian has none).
"""
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time

import evidence
from machine import lacks
from programs import find_sources

ADMIN, ADMIN_PASSWORD = "admin", "admin's-own"
START_SECONDS = 60
reserved = []  # the sockets of free_port()


def free_port():
    """Returns a port at which nobody listens. Its socket stays bound until the tests end, so the kernel gives the port to nobody else.
    A server that sets SO_REUSEADDR can still listen there."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    reserved.append(holder)
    return holder.getsockname()[1]


def quiet(*command, **options):
    return subprocess.run([str(part) for part in command], check=True, capture_output=True, text=True, **options).stdout


def unpacked(file: str, *packages: str) -> pathlib.Path:
    """Returns a file of Debian's packages. They are not installed, because that would start a server."""
    try:
        return find_sources(file, *packages)
    except LookupError as error:
        return lacks(f"{packages[0]}: {error}")


def make_certificates(folder):
    """ca.pem, and server.pem with server.key for localhost alone: not for its address, so that tests see by which name it is verified."""
    subject = ["-days", "30", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    quiet("openssl", "req", "-x509", *subject, "-subj", "/CN=authority of tests", "-keyout", folder / "ca.key", "-out", folder / "ca.pem")
    quiet("openssl", "req", *subject, "-subj", "/CN=localhost", "-keyout", folder / "server.key", "-out", folder / "server.csr")
    (folder / "extensions").write_text("subjectAltName=DNS:localhost\n")
    quiet("openssl", "x509", "-req", "-in", folder / "server.csr", "-CA", folder / "ca.pem", "-CAkey", folder / "ca.key", "-CAcreateserial",
          "-days", "30", "-extfile", folder / "extensions", "-out", folder / "server.pem")


class Server:
    """What both kinds have in common. As root it runs as nobody: PostgreSQL refuses root."""
    engine = None
    default_database = None

    def __init__(self, port=None, tls=True):
        self.port, self.tls, self.process = port or free_port(), tls, None
        self.folder = evidence.create("database-")
        self.data, self.log = self.folder / "data", self.folder / "log"
        self.ca = self.folder / "ca.pem"
        self.as_user = {"user": "nobody", "group": "nogroup", "extra_groups": []} if os.geteuid() == 0 else {}

    def __enter__(self):
        try:
            make_certificates(self.folder)
            self.data.mkdir(mode=0o700)
            if self.as_user:
                quiet("chown", "-R", "nobody:nogroup", self.folder)
            self.create()
            return self.start()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_):
        self.close()

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([str(part) for part in self.command()], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            cwd=self.folder, start_new_session=True, **self.as_user)
        until = time.monotonic() + START_SECONDS
        while not self.can_log_in(ADMIN, ADMIN_PASSWORD):
            if self.process.poll() is not None or time.monotonic() > until:
                raise AssertionError(f"{self.engine} does not start:\n{self.log.read_text(errors='replace')[-3000:]}")
            time.sleep(0.05)
        return self

    def stop(self, how=signal.SIGINT):
        if self.process is not None:
            self.process.send_signal(how)
            self.process.wait(START_SECONDS)
            self.process = None

    def pause(self):
        """It takes connections, as the kernel does for it, and says nothing."""
        os.killpg(self.process.pid, signal.SIGSTOP)

    def resume(self):
        os.killpg(self.process.pid, signal.SIGCONT)

    def close(self):
        if self.process is not None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait(START_SECONDS)
            self.process = None
        evidence.discard(self.folder)

    def run(self, sql, user=ADMIN, password=ADMIN_PASSWORD):
        """What the statements print, a list of rows of texts."""
        done = self.ask(sql, user, password)
        if done.returncode != 0:
            raise AssertionError(f"{self.engine}: {done.stderr}")
        return [line.split("\t") for line in done.stdout.split("\n")[:-1]]

    def can_log_in(self, user, password):
        return self.ask("SELECT 1", user, password).returncode == 0

    def secret(self, user, password, **more):
        """The JSON members of a secret for one of its users."""
        return {"engine": self.engine, "host": "localhost", "port": self.port, "username": user, "password": password,
                "dbname": self.default_database, **more}


class Postgres(Server):
    engine = "postgres"
    default_database = "postgres"

    def __init__(self, **options):
        super().__init__(**options)
        installed = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: int(path.parent.name))
        if not installed:
            raise AssertionError("PostgreSQL is not installed; tests/run installs it")
        self.programs = installed[-1]

    def create(self):
        password = self.folder / "password"
        password.write_text(ADMIN_PASSWORD)
        password.chmod(0o644)
        quiet(self.programs / "initdb", "-D", self.data, "-U", ADMIN, "--pwfile", password, "--auth", "scram-sha-256", "-E", "UTF8",
              "--no-locale", "--no-sync", cwd=self.folder, **self.as_user)

    def command(self):
        settings = {"listen_addresses": "127.0.0.1", "port": self.port, "unix_socket_directories": self.folder, "fsync": "off",
                    "log_statement": "all"}
        if self.tls:
            settings |= {"ssl": "on", "ssl_cert_file": self.folder / "server.pem", "ssl_key_file": self.folder / "server.key"}
        return [self.programs / "postgres", "-D", self.data, *(part for name, value in settings.items() for part in ("-c", f"{name}={value}"))]

    def ask(self, sql, user, password):
        return subprocess.run(["psql", "-X", "-q", "-A", "-t", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", str(self.port), "-U", user,
                               "-d", self.default_database, "-f", "-"], input=sql, env={"PATH": os.environ["PATH"], "PGPASSWORD": password,
                               "PGCONNECT_TIMEOUT": "5"}, capture_output=True, text=True)


class PgBouncer(Server):
    """A pooler with one server connection a user, so that each client gets the connection that the previous client used. It looks up
    passwords in the server (auth_query), except those of `listed`, which maps users to their entries in auth_file."""
    engine = "postgres"
    default_database = "postgres"
    ask = Postgres.ask

    def __init__(self, server: Postgres, mode: str = "transaction", listed: dict[str, str] | None = None, tls: bool = True) -> None:
        self.program = unpacked("usr/sbin/pgbouncer", "pgbouncer")
        super().__init__(tls=tls)
        self.server, self.mode, self.listed = server, mode, listed or {}

    def create(self) -> None:
        shutil.copy(self.program, self.folder)  # the user nobody may not be able to read the cache
        users = {ADMIN: ADMIN_PASSWORD, "lookup": "lookup", **self.listed}
        self.server.run("DO $$ BEGIN CREATE ROLE lookup SUPERUSER LOGIN PASSWORD 'lookup'; EXCEPTION WHEN duplicate_object THEN END $$")
        settings = {"listen_addr": "127.0.0.1", "listen_port": self.port, "unix_socket_dir": "", "auth_type": "scram-sha-256",
                    "auth_file": self.folder / "users", "auth_user": "lookup", "pool_mode": self.mode, "default_pool_size": 1,
                    "server_reset_query": "", "admin_users": ADMIN, "query_wait_timeout": 20}
        if self.tls:
            settings |= {"client_tls_sslmode": "allow", "client_tls_cert_file": self.folder / "server.pem",
                         "client_tls_key_file": self.folder / "server.key"}
        files = {"users": [f'"{user}" "{password}"' for user, password in users.items()],
                 "ini": ["[databases]", f"postgres = host=127.0.0.1 port={self.server.port}", "[pgbouncer]",
                         *(f"{name} = {value}" for name, value in settings.items())]}
        for name, lines in files.items():
            (self.folder / name).write_text("\n".join(lines) + "\n")
            (self.folder / name).chmod(0o644)

    def command(self) -> list[pathlib.Path]:
        return [self.folder / "pgbouncer", self.folder / "ini"]

    def reconnect(self) -> None:
        """Closes the server connections, so that the pooler has to log in again."""
        self.run("\\connect pgbouncer\nRECONNECT;\nWAIT_CLOSE;")


class MariaDb(Server):
    engine = "mariadb"
    default_database = "mysql"
    program = "/usr/sbin/mariadbd"
    identified = "IDENTIFIED BY"

    def create(self):
        if not pathlib.Path(self.program).exists():
            raise AssertionError("MariaDB is not installed; tests/run installs it")
        quiet("mariadb-install-db", "--no-defaults", f"--datadir={self.data}", "--auth-root-authentication-method=normal", "--skip-test-db",
              cwd=self.folder, **self.as_user)

    def command(self):
        first = self.folder / "first.sql"
        password = ADMIN_PASSWORD.replace("'", "''")
        first.write_text(f"CREATE USER IF NOT EXISTS {ADMIN}@'%' {self.identified} '{password}';\nGRANT ALL ON *.* TO {ADMIN}@'%' WITH GRANT OPTION;\n")
        first.chmod(0o644)
        return [self.program, "--no-defaults", f"--datadir={self.data}", f"--port={self.port}", "--bind-address=127.0.0.1",
                f"--socket={self.folder / 'socket'}", f"--pid-file={self.folder / 'pid'}", f"--init-file={first}", "--skip-log-bin",
                "--general-log", f"--general-log-file={self.folder / 'general.log'}", "--innodb-flush-log-at-trx-commit=0",
                "--innodb-buffer-pool-size=32M", *self.tls_options(), *self.more_options()]

    def tls_options(self):
        return [f"--ssl-ca={self.ca}", f"--ssl-cert={self.folder / 'server.pem'}", f"--ssl-key={self.folder / 'server.key'}"] if self.tls else []

    def more_options(self):
        return ["--skip-name-resolve"]

    def ask(self, sql, user, password):
        return subprocess.run(["mariadb", "--no-defaults", "--default-character-set=utf8mb4", "-N", "-B", "-h", "127.0.0.1", "-P", str(self.port), "-u", user, "--connect-timeout=5"],
                              input=sql, env={"PATH": os.environ["PATH"], "MYSQL_PWD": password}, capture_output=True, text=True)

    def stop(self, how=signal.SIGTERM):
        super().stop(how)


class MariaDbWithPlugins(MariaDb):
    """It has ed25519, and can load the plugins that check passwords with INSTALL SONAME."""

    def create(self) -> None:
        plugins = unpacked("usr/lib/mysql/plugin/auth_ed25519.so", "mariadb-server", "mariadb-plugin-cracklib-password-check").parent
        for name in ("auth_ed25519", "simple_password_check", "cracklib_password_check", "password_reuse_check"):
            shutil.copy(plugins / f"{name}.so", self.folder)
        super().create()

    def more_options(self) -> list[str]:
        return [*super().more_options(), f"--plugin-dir={self.folder}", "--plugin-load-add=auth_ed25519", "--log-bin=binary"]


class MySql(MariaDb):
    engine = "mysql"

    def __init__(self, home, **options):
        super().__init__(**options)
        self.program = f"{home}/bin/mysqld"

    def create(self):
        quiet(self.program, "--no-defaults", "--initialize-insecure", f"--datadir={self.data}", cwd=self.folder, **self.as_user)

    def more_options(self):
        return ["--skip-name-resolve", "--mysqlx=OFF"]


def kinds():
    """Functions that make a server, by its engine."""
    mysql = os.environ.get("REDOUBT_TEST_MYSQL")
    return {"postgres": Postgres, "mariadb": MariaDb, **({"mysql": lambda **options: MySql(mysql, **options)} if mysql else {})}
