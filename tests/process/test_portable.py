"""The files of `packaging/build --all`, outside the checkout: in an empty root, on other C libraries, under qemu-user, and installed as a service."""
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import textwrap
import time

import pytest

import page
import programs
from cluster import REGIONS, eventually
from debian import USER, Machines, run
from dev import Dev
from manual import sections
from other_systems import NATIVE, PROCESSORS, emulating, inside, name_server
from packaged import built_checkout, one
from test_packages import Reader, give_next_release
from test_tls_clients import TlsCluster

A, B, C = REGIONS
HERE = pathlib.Path(__file__).resolve().parent
FOREIGN = next(name for name in PROCESSORS if name != NATIVE)


@pytest.fixture(scope="module")
def dist():
    return built_checkout() / "dist/portable"


def unpack_archive(dist, architecture, root):
    """Returns the program's path inside `root`. The folder's name has a space, as some users' folders do."""
    (root / "my programs").mkdir(parents=True)
    run("tar", "-xf", one(dist, f"*-{architecture}.tar.gz"), "--strip-components=1", "-C", root / "my programs")
    return "/my programs/bin/redoubt"


def unpack_deb(dist, architecture, root):
    run("dpkg-deb", "--extract", one(dist, f"*_{architecture}.deb"), root)
    return "/usr/bin/redoubt"


def unpack_rpm(dist, architecture, root):
    root.mkdir()
    run("bash", "-ec", 'set -o pipefail; rpm2cpio "$0" | cpio --extract --make-directories', one(dist, f"*.{PROCESSORS[architecture]}.rpm"), cwd=root)
    return "/usr/bin/redoubt"


def unpack_image(dist, architecture, root):
    layout = f"{root}-layout:image"
    run("skopeo", "copy", "--insecure-policy", f"--override-arch={architecture}", f"oci-archive:{one(dist, '*.oci.tar')}", f"oci:{layout}")
    run("umoci", "raw", "unpack", "--rootless", "--image", layout, root)
    return "/usr/bin/redoubt"


class Regions(Dev):
    """Three regions that run one unpacked program, with its own root folder."""

    def __init__(self, folder, root, program, architecture=NATIVE):
        folder.mkdir(exist_ok=True)
        super().__init__(folder=folder / "data")
        self.program = [*emulating(architecture), *inside(root, folder), program]

    def redoubt(self, region, *words):
        return run(*self.program, *words, "--config", self.folder / region / "redoubt.conf")

    def create_group(self):
        """On a loaded machine, an emulated region can answer too late for the command, which then changes nothing."""
        def is_created():
            try:
                self.redoubt(A, "failover-group", "create", "apps", "--prefix", "app/", "--regions", ",".join(REGIONS))
            except AssertionError as error:
                if "does not answer" not in str(error) or "nothing was changed" not in str(error):
                    raise
                return False
            return True
        eventually(is_created, 180, every=1, what="the group's creation")

    def value(self, region, name):
        return self.client(region, retries=10).get_secret_value(SecretId=name)["SecretString"]


def main_job(folder, root, program, architecture=NATIVE):
    """Writes, switches over, loses the primary region and backs up. The backup and the nodes are processes that the program starts itself."""
    with Regions(folder, root, program, architecture) as regions:
        regions.folder.mkdir()
        (regions.folder / "settings.conf").write_text(f"[backup]\ntarget = {folder}/backups\n")
        (folder / "backups").mkdir()
        regions.start()
        regions.create_group()
        regions.client(A).create_secret(Name="app/db", SecretString="s1")
        regions.redoubt(A, "switchover", "--to", B, "--group", "apps")
        regions.client(A, retries=10).put_secret_value(SecretId="app/db", SecretString="s2")
        eventually(lambda: regions.value(C, "app/db") == "s2", what="the new value in the third region")

        regions.fault("kill", B)
        regions.redoubt(C, "failover", "--to", C, "--group", "apps", "--accept-data-loss")
        regions.client(A, via=C, retries=10).put_secret_value(SecretId="app/db", SecretString="s3")
        assert regions.value(C, "app/db") == "s3"
        regions.redoubt(C, "backup", "create")
        regions.redoubt(C, "backup", "verify")
        return regions.list()


@pytest.mark.parametrize("architecture", PROCESSORS)
@pytest.mark.parametrize("unpack", [unpack_archive, unpack_deb, unpack_rpm, unpack_image])
def test_the_main_job_in_an_empty_root(dist, tmp_path, unpack, architecture):
    program = unpack(dist, architecture, tmp_path / "root")
    assert run(*emulating(architecture), "chroot", tmp_path / "root", program, "version").startswith("redoubt ")  # even without /proc and /dev
    main_job(tmp_path / "job", tmp_path / "root", program, architecture)


def test_the_program_for_arm64_signs_its_return_addresses(dist, tmp_path):
    unpack_deb(dist, "arm64", tmp_path / "root")
    program = max((tmp_path / "root").rglob("redoubt*"), key=lambda path: path.lstat().st_size)
    assert program.read_bytes().count(bytes.fromhex("3f2303d5")) > 5000  # the instruction PACIASP


def glibc_2_17():
    """conda-forge's sysroot has the C library of CentOS 7, with its NSS modules."""
    return programs.find_installed(f"{PROCESSORS[NATIVE]}-conda-linux-gnu/sysroot", f"sysroot_linux-{'64' if NATIVE == 'amd64' else 'aarch64'}=2.17")


def musl():
    return programs.find_sources("lib", "musl").parent


@pytest.mark.parametrize("system, services", [(glibc_2_17, "files myhostname dns"), (musl, None)])
def test_the_archive_beside_another_c_library(dist, tmp_path, system, services):
    root = shutil.copytree(system(), tmp_path / "root", symlinks=True)
    (root / "etc").mkdir(exist_ok=True)
    if services:
        (root / "etc/nsswitch.conf").write_text(f"hosts: {services}\n")
    (root / "etc/hosts").write_text("127.0.0.1 in-file.test\n")
    (root / "etc/resolv.conf").write_text("nameserver 127.0.53.53\n")
    program = unpack_archive(dist, NATIVE, root)
    main_job(tmp_path / "job", root, program)

    with Regions(tmp_path / "names", root, program).start() as regions, name_server("127.0.53.53") as queries:
        regions.client(A).create_secret(Name="named", SecretString="found")
        for host in ("in-file.test", "in-dns.test"):
            env = {name: value for name, value in regions.env().items() if "ENDPOINT" not in name} | {"PATH": os.environ["PATH"]}
            assert run(*regions.program, "secret", "get", "named", "--endpoint", f"http://{host}:{regions.port}", env=env).strip() == "found"
        assert queries and all(b"in-dns" in query for query in queries)


@pytest.mark.parametrize("writer, reader", [(NATIVE, FOREIGN), (FOREIGN, NATIVE)])
def test_data_and_backups_open_on_the_other_architecture(dist, tmp_path, writer, reader):
    program = {unpack_archive(dist, architecture, tmp_path / architecture) for architecture in PROCESSORS}.pop()
    main_job(tmp_path / "job", tmp_path / writer, program, writer)
    with Regions(tmp_path / "job", tmp_path / reader, program, reader) as regions:
        regions.redoubt(C, "backup", "verify", "--from", tmp_path / "job/backups")
        regions.start()
        eventually(lambda: [regions.value(region, "app/db") for region in REGIONS] == ["s3"] * 3, 60, what="the last value in all regions")


@pytest.fixture(scope="module")
def launcher(dist, tmp_path_factory):
    """Returns a symbolic link to the program of an archive, outside the folders that the process for databases may always read."""
    root = tmp_path_factory.mktemp("archive")
    (root / "redoubt").symlink_to(f"{root}{unpack_archive(dist, NATIVE, root)}")
    return root / "redoubt"


@pytest.mark.parametrize("case", ["test_root_key.py::test_a_token", "test_databases.py::test_tls",
                                  "test_database_mariadb.py::test_both_users_keep_the_plugins",
                                  "test_full_disk.py::test_a_failed_write_restarts_the_server_in_place"])
def test_the_archive_loads_modules_and_restarts_itself(launcher, case):
    summary = run(sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", HERE / case, env={**os.environ, "REDOUBT_BINARY": str(launcher)})
    assert re.fullmatch(r"\d+ passed.*", summary.splitlines()[-1]) and "skipped" not in summary


def test_the_archive_loads_no_library_of_the_system(launcher, tmp_path):
    (tmp_path / "libssl.so.3").write_text("not a library")
    loaded = re.findall(r"calling init: (.*)", run(launcher, "version", env={"LD_DEBUG": "libs", "LD_LIBRARY_PATH": str(tmp_path)}))
    assert len(loaded) > 30 and [path for path in loaded if not path.startswith(str(launcher.parent))] == []


def test_keys_are_exchanged_with_x25519mlkem768(launcher, monkeypatch):
    """Every port prefers that group, and a node offers a share for it when it calls a peer."""
    openssl = programs.find_installed("bin/openssl", "openssl=3.5.4")
    monkeypatch.setattr(TlsCluster, "binary", lambda *_: str(launcher))
    with TlsCluster() as cluster, socket.create_server(("127.0.0.1", 0)) as peer:
        folder, ports = cluster.start().node_folder(A), re.findall(r"(?m)^listen = (.*)", cluster.config(A).read_text().partition("[metrics]")[0])
        said = [subprocess.run([openssl, "s_client", "-connect", address, "-cert", folder / "node.crt", "-key", folder / "node.key"], input="",
                               capture_output=True, text=True, timeout=30).stdout for address in ports]
        assert ["TLS1.3 group: X25519MLKEM768" in text for text in said] == [True] * 3
        authority = hashlib.sha256(ssl.PEM_cert_to_DER_cert(cluster.ca.read_text())).hexdigest()
        with subprocess.Popen([launcher, "region", "add", B, f"--address=127.0.0.1:{peer.getsockname()[1]}", f"--ca-sha256={authority}",
                               "--config", cluster.config(A)]):
            peer.settimeout(30)
            with peer.accept()[0] as connection, connection.makefile("rb") as stream:
                hello = stream.read(int.from_bytes(stream.read(5)[3:]))
        assert bytes.fromhex("11ec") + (1216).to_bytes(2) in hello  # the group's code, and the length of its share


def test_a_copied_launcher_says_what_is_missing(launcher, tmp_path):
    done = subprocess.run([shutil.copy(launcher, tmp_path), "version"], capture_output=True, text=True)
    assert done.returncode == 127 and "ld.so: No such file" in done.stderr and "symbolic link" in done.stderr


def test_the_wheel_is_enough_for_a_failover_test(dist):
    """The user has a Python, and neither root's rights nor a program on the PATH. The guide supplies the test."""
    nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] * (os.geteuid() == 0)
    guide = (HERE.parents[1] / "docs/testing.md").read_text()
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        wheel = shutil.copy(one(dist, f"*{PROCESSORS[NATIVE]}.whl"), folder)
        pathlib.Path(folder, "test_failover.py").write_text(textwrap.dedent(re.search(r"(?s)    # test_failover.py\n.*?\n\n", guide)[0]))
        env = {name: value for name, value in os.environ.items() if not name.startswith(("REDOUBT", "PYTHON"))} | {"HOME": folder}
        began = time.monotonic()
        run(*nobody, "/usr/bin/python3", "-m", "venv", "venv", cwd=folder, env=env)
        run(*nobody, "venv/bin/pip", "install", "--disable-pip-version-check", wheel, cwd=folder, env=env)
        assert "1 passed" in run(*nobody, "/usr/bin/env", "-i", f"HOME={folder}", "venv/bin/pytest", cwd=folder)
        print(f"From a bare Python to a passed test: {time.monotonic() - began:.1f} s")


def test_the_checksums_cover_every_file(dist):
    checked = re.findall(r"(?m)^(.*): OK$", run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=dist))
    assert sorted([*checked, "SHA256SUMS"]) == sorted(path.name for path in dist.iterdir())


@pytest.mark.parametrize("architecture", PROCESSORS)
def test_the_sbom_is_valid_and_complete(dist, tmp_path, architecture):
    path = one(dist, f"*-{architecture}.cdx.json")
    validator = programs.find_python_packages("cyclonedx", "cyclonedx-python-lib[json-validation]==11.14.0")
    run(sys.executable, "-c", "import sys, cyclonedx.schema as s, cyclonedx.validation.json as v\n"
        "sys.exit(v.JsonStrictValidator(s.SchemaVersion.V1_5).validate_str(open(sys.argv[1]).read()))", path, env={"PYTHONPATH": str(validator)})

    components = {entry["name"]: entry for entry in json.loads(path.read_text())["components"]}
    assert components.keys() >= {"debian", "libc6", "libraft0", "libpq5", "libmariadb3", "preact", "uplot", "lucide-preact"}
    program = unpack_deb(dist, architecture, tmp_path / "root")
    assert (tmp_path / "root/usr/share/redoubt/sbom.cdx.json").read_text() == path.read_text()
    running = json.loads(run(*emulating(architecture), "chroot", tmp_path / "root", program, "version", "--json"))["libraries"]
    assert components["libssl3t64"]["version"].startswith(running["openssl"]) and components["libcurl4t64"]["version"].startswith(running["libcurl"])
    licensed = {notice.parent.name for notice in (tmp_path / "root/usr/share/doc/redoubt/bundled").glob("*/copyright")}
    assert licensed == {name for name, entry in components.items() if entry.get("purl", "").startswith("pkg:deb/")}


def test_the_packages_depend_on_no_library(dist):
    relations = run("dpkg-deb", "--field", one(dist, f"*_{NATIVE}.deb"), "Depends", "Recommends")
    assert "procps" in relations and "lib" not in relations
    rpm = one(dist, f"*.{PROCESSORS[NATIVE]}.rpm")
    assert ".so" not in run("rpm", "--query", "--requires", "--provides", "--package", rpm)


def install_command(kind):
    return re.search(rf"(?m)^    \$ (.*\.{kind}\b.*)$", sections("platforms.md")["Install"])[1]


def serve_a_secret(machine, reader):
    reader.enter("sudo redoubt init --region us-east-1 --host node1", machine.name)
    reader.enter('eval "$(sudo redoubt user create ann --policy SecretsManagerReadWrite --env)"', machine.name)
    reader.enter("printf s1 | redoubt secret put app/db", machine.name)
    return server_of(machine, reader)


def server_of(machine, reader):
    """Checks that the service has the secret, and returns its process id."""
    assert reader.enter("redoubt secret get app/db", machine.name)[0].strip() == "s1"
    pid = machine.run("sudo systemctl show --property=MainPID --value redoubt")
    assert machine.run(f"cat /proc/{pid}/comm") == "redoubt"
    return pid


def start_the_manuals_service(machine, reader):
    """Debian 11 has the oldest systemd that the manual names."""
    unit, = (block for block in page.blocks(sections("applications.md")["Start the service"]) if block[0] == "[Service]")
    start = "ExecStart=sh -c 'cat $DATABASE_PASSWORD_FILE >/run/seen; exec sleep infinity'"
    machine.path("etc/systemd/system/app.service").write_text("\n".join([*unit, start, ""]).replace("#password", ""))
    machine.path("etc/default/redoubt-agent").write_text(reader.enter("env | grep ^AWS_", machine.name)[0] + "\n")
    machine.run("sudo systemctl daemon-reload; sudo systemctl start redoubt-agent app")
    eventually(lambda: machine.attempt("sudo cat /run/seen").stdout == "s1", 60, 0.2, "the service's secret")
    machine.run("sudo systemctl stop app")


@pytest.mark.parametrize("release", ["bullseye", "trixie"])
def test_the_deb_on_other_releases_of_debian(dist, tmp_path, release):
    package = one(dist, f"*_{NATIVE}.deb")
    with Machines(["node1"], package, release=release) as machines, Reader(machines) as reader:
        machine = machines["node1"]
        machine.run(install_command("deb"))
        before = serve_a_secret(machine, reader)
        start_the_manuals_service(machine, reader)
        give_next_release(package, tmp_path, [machine])
        machine.run(install_command("deb"))
        assert server_of(machine, reader) != before
        assert "/var/lib/redoubt is kept" in machine.run("sudo apt purge redoubt")


def test_the_portable_deb_replaces_the_native_deb(dist):
    native, portable = one(dist.parent, "redoubt_*.deb"), one(dist, f"*_{NATIVE}.deb")
    with Machines(["node1"], native) as machines, Reader(machines) as reader:
        machine = machines["node1"]
        machine.run(f"sudo apt-get install --no-install-recommends ./{shlex.quote(native.name)}")
        serve_a_secret(machine, reader)
        shutil.copy(portable, machine.path(f"home/{USER}"))
        machine.run(f"sudo apt-get install --no-install-recommends ./{shlex.quote(portable.name)}")
        assert "/usr/lib/redoubt/libc.so.6" in machine.run(f"sudo cat /proc/{server_of(machine, reader)}/maps")


def test_the_rpm_as_a_service(dist):
    """rpm runs on a Debian machine, whose systemd is not in rpm's database."""
    with Machines(["node1"], None, "rpm", "procps") as machines, Reader(machines) as reader:
        machine = machines["node1"]
        shutil.copy(one(dist, f"*.{PROCESSORS[NATIVE]}.rpm"), machine.path(f"home/{USER}"))
        machine.run("sudo apt-get install --no-install-recommends rpm procps")
        assert "nothing runs yet" in machine.run("sudo rpm --install --nodeps *.rpm")
        before = serve_a_secret(machine, reader)
        assert "the node is ready" in machine.run("sudo rpm --reinstall --nodeps *.rpm")
        assert server_of(machine, reader) != before
        assert "/var/lib/redoubt is kept" in machine.run("sudo rpm --erase redoubt")
        assert machine.run("pgrep redoubt || find /etc/systemd /usr -name 'redoubt*'") == ""


def test_the_archive_as_a_service(dist):
    text = sections("platforms.md")
    with Machines(["node1"], None) as machines, Reader(machines) as reader:
        machine = machines["node1"]
        shutil.copy(one(dist, f"*-{NATIVE}.tar.gz"), machine.path(f"home/{USER}"))
        assert reader.follow(text["The archive"], "node1") == 4
        before = serve_a_secret(machine, reader)
        assert reader.follow(text["Upgrade"], "node1") == 3
        assert server_of(machine, reader) != before
