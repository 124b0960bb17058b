"""The native package and its image run on bare Debian machines (debian.py), as their pages describe."""
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import re
import shutil
import subprocess
import threading
import time

import boto3
import botocore.config
import botocore.exceptions
import pytest

import page
from cluster import REGIONS, Cluster, eventually, wait_in_sync
from debian import USER, Machines, run
from manual import sections
from packaged import built_checkout, one
from timing import assert_duration, within

ROOT = pathlib.Path(__file__).resolve().parents[2]
FORMER = ROOT / "tests" / "golden" / "packaging_0.1.0"
EAST = ["east1", "east2", "east3"]
INVITATION = r"redoubt(-machine)?1-…"
LOOKS = ["get-secret-value", "redoubt status", "redoubt health", "docker logs", "rotation history", "failover-group show"]
# The steps have the form of a page, so that a Reader can type them.
TWO_REGIONS = """
    $ sudo redoubt init --region us-east-1 --host east1       # on east1
    Region us-east-1 is set up in /etc/redoubt:
    …
    This node of us-east-1 serves at https://east1:7400
    $ sudo redoubt invite east2 east3 us-west-2=west1         # on east1
    # On east2, for a new node of us-east-1 (good once, for an hour):
    echo redoubt1-… | sudo redoubt join
    # On east3, for a new node of us-east-1 (good once, for an hour):
    echo redoubt1-… | sudo redoubt join
    # On west1, for the new region us-west-2 (good once, for an hour):
    echo redoubt1-… | sudo redoubt join
    $ echo redoubt1-… | sudo redoubt join                     # on east2
    This node of us-east-1 serves at https://east2:7400
    $ echo redoubt1-… | sudo redoubt join                     # on east3
    This node of us-east-1 serves at https://east3:7400
    $ echo redoubt1-… | sudo redoubt join                     # on west1
    …
    This node of us-west-2 serves at https://west1:7400
    $ eval "$(sudo redoubt user create ann --policy SecretsManagerReadWrite --env)"           # on east1
"""
CREATE_A_REPLICA = r"""
    $ aws --endpoint-url https://east1:7400 secretsmanager create-secret --name app/db \
          --secret-string s1 --add-replica-regions Region=us-west-2 --query ARN               # on east1
    "arn:aws:secretsmanager:us-east-1:123456789012:secret:app/db-…"
"""
READ_THE_REPLICA = r"""
    $ aws --endpoint-url https://west1:7400 --region us-west-2 secretsmanager \
          get-secret-value --secret-id app/db --query SecretString                            # on east1
    "s1"
"""
# Podman is the engine. Inside a container it has neither overlays nor controllers of its own, nor the kernel's key rings.
ENGINE = {"nodocker": "",
          "storage.conf": '[storage]\ndriver = "vfs"\nrunroot = "/run/containers/storage"\ngraphroot = "/var/lib/containers/storage"\n',
          "containers.conf": '[engine]\ncgroup_manager = "cgroupfs"\n[containers]\ncgroups = "disabled"\nkeyring = false\n'
                             'default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\n'}


def at_once(function, machines):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(function, machines))


def unit(machine, name):
    return machine.run(f"sudo systemctl show --property={name} --value redoubt")


class Reader(contextlib.AbstractContextManager):
    """Somebody who follows pages, with a terminal on each machine."""

    def __init__(self, machines):
        self.terminals = {name: machine.terminal() for name, machine in machines.items()}
        self.machines, self.invitations = machines, {}

    def enter(self, command, name=None):
        name = name or re.search(r"# on (\w+)$", command)[1]
        output, status = self.terminals[name].enter(re.sub(INVITATION, self.invitations.get(name, ""), command))
        self.invitations.update(re.findall(r"(?:# On|this line on) (\w+)[,.].*\necho '?([^ ']+)'? \|", output))
        assert status == "0" or any(look in command for look in LOOKS), \
            f"{name}$ {command}\n{output}\n{self.machines[name].attempt('sudo journalctl -u redoubt -n 30').stdout}"
        return output, status

    def follow(self, text, name=None):
        """On that machine, or where each command says. Returns the number of commands."""
        return page.follow(text, lambda command: self.enter(command, name), str, 60, LOOKS)

    def __exit__(self, *_):
        for terminal in self.terminals.values():
            terminal.close()


@pytest.fixture(scope="module")
def built():
    return built_checkout()


@pytest.fixture(scope="module")
def package(built):
    return one(built, "dist/redoubt_*.deb")


@pytest.fixture(scope="module")
def image(built):
    return one(built, "dist/redoubt_*.oci.tar")


def test_lintian_finds_nothing(package):
    assert re.findall(r"(?m)^[EW]: .*", run("lintian", "--fail-on", "error,warning", package)) == []


def test_what_the_package_holds(built, package):
    paths = {line.split()[5][1:] for line in run("dpkg-deb", "--contents", package).splitlines()}
    assert paths >= {f"/usr/share/{path}" for path in (
        "man/man1/redoubt.1.gz", "man/man5/redoubt.conf.5.gz", "bash-completion/completions/redoubt", "zsh/vendor-completions/_redoubt",
        "fish/vendor_completions.d/redoubt.fish", "redoubt/monitoring/alerts.yml", "doc/redoubt/CHANGELOG.md", "doc/redoubt/docs/install.md")}
    assert not [path for path in paths if path.startswith(("/etc", "/var"))]
    assert "libraft" not in run("dpkg-deb", "--field", package, "Depends")
    notices = (built / "build-package/redoubt/debian/redoubt/usr/share/doc/redoubt/copyright").read_text()
    assert "LGPL-3 with linking exception" in notices and "The MIT License" in notices


def test_the_agent_through_upgrade_and_removal(package, tmp_path):
    def states(name):
        return machine.run(f"sudo systemctl show --property={name} --value redoubt-agent.socket redoubt-agent redoubt").split()
    with Machines(["web"], package) as machines:
        machine = machines["web"]
        machine.run("sudo apt-get install --no-install-recommends ./redoubt_*.deb")
        assert (states("ActiveState"), states("UnitFileState")) == (["inactive"] * 3, ["disabled"] * 3)
        machine.run("sudo systemctl enable --now redoubt-agent")
        before = states("InvocationID")
        give_next_release(package, tmp_path, [machine])
        machine.run("sudo apt-get install --no-install-recommends ./redoubt_*.deb")
        assert [old == new for old, new in zip(before, states("InvocationID"))] == [True, False]
        machine.run("sudo apt-get remove redoubt")
        assert states("ActiveState") == ["inactive"] * 3
        machine.run("sudo apt-get install --no-install-recommends ./redoubt_*.deb")
        assert (states("ActiveState"), states("UnitFileState")) == (["active", "active", "inactive"], ["enabled", "enabled", "disabled"])
        machine.run("sudo install -D /dev/null /var/lib/redoubt-machine/identity.pem")
        assert "/var/lib/redoubt-machine is kept" in machine.run("sudo apt-get purge redoubt")
        assert machine.run("find /etc/systemd -name 'redoubt*'") == ""


def test_cmake_installs_the_same_build(built, tmp_path):
    run("cmake", "--install", built / "build-package/redoubt/build", "--prefix", tmp_path)
    program = tmp_path / "bin/redoubt"
    assert json.loads(run(program, "version", "--json"))["commit"] == run("git", "rev-parse", "HEAD", cwd=built).strip()
    with Cluster(REGIONS[:2]) as cluster:
        cluster.binaries = dict.fromkeys(cluster.nodes_of(), str(program))
        cluster.start()
        client = cluster.client(REGIONS[0])
        client.create_secret(Name="app/db", SecretString="s1", AddReplicaRegions=[{"Region": REGIONS[1]}])
        wait_in_sync(client, "app/db", [REGIONS[1]])
        assert cluster.client(REGIONS[1]).get_secret_value(SecretId="app/db")["SecretString"] == "s1"


def test_what_the_image_holds(image, tmp_path):
    assert image.stat().st_size < 25 * 2**20
    for form in ("oci-archive", "docker-archive"):
        config = json.loads(run("skopeo", "inspect", "--config", "--raw", f"{form}:{image}"))["config"]
        assert (config["User"], config["Entrypoint"]) == ("65532:65532", ["/usr/bin/redoubt"])
    tag = image.name.split("_")[1]
    run("skopeo", "copy", "--insecure-policy", f"oci-archive:{image}:{tag}", f"oci:{tmp_path}/layout:{tag}")
    run("umoci", "unpack", "--rootless", "--image", f"{tmp_path}/layout:{tag}", tmp_path / "bundle")
    files = tmp_path / "bundle/rootfs"
    assert [path.name for path in files.rglob("*bin/*")] == ["redoubt"]
    assert (files / "etc/ssl/certs/ca-certificates.crt").read_text().count("BEGIN CERTIFICATE") > 100
    loader = next(files.rglob("ld-*.so*"))
    for library in ("libpq.so.5", "libmariadb.so.3", "caching_sha2_password.so"):  # what they need in turn is there too
        path = next(files.rglob(library))
        listed = run(loader, "--library-path", next(files.rglob("libc.so.6")).parent, "--list", path)
        assert all(found.startswith(str(files)) for found in re.findall(r"=> (\S+)", listed)), listed


def load_image(machine, reader, image, *packages):
    machine.run(f"sudo apt-get install --no-install-recommends podman-docker {' '.join(packages)}")
    for name, text in ENGINE.items():
        machine.path(f"etc/containers/{name}").write_text(text)
    shutil.copy(image, machine.path(f"home/{USER}"))
    reader.follow((ROOT / "docs/container.md").read_text().partition("\n## ")[0], machine.name)


def test_the_image_as_a_test_double(package, image):
    packages = ["awscli", "curl", "iptables"]  # The engine publishes ports with iptables.
    with Machines(["laptop"], package, "podman-docker", *packages) as machines, Reader(machines) as reader:
        laptop = machines["laptop"]
        load_image(laptop, reader, image, *packages)
        assert reader.follow(sections("container.md")["As a test double"], "laptop") == 8

        def is_healthy():
            return laptop.attempt("sudo podman healthcheck run double").returncode == 0

        tag = f"redoubt:{image.name.split('_')[1]}"
        # Unlike Docker, Podman would give a read-only container a writable /tmp.
        for options, arguments, scheme in (("--read-only --read-only-tmpfs=false --cap-drop all -p 8000:9000", "--port 9000", "http"),
                                           ("-p 8000:7401", "--tls --data kept", "https")):
            laptop.run(f"sudo docker run --detach --name double {options} {tag} dev --test {arguments}")
            eventually(is_healthy, 60, 0.2, "the image's health check")
            laptop.run(f"""curl --fail --insecure {scheme}://127.0.0.1:8000/_redoubt/faults -d '{{"kill": "us-east-1"}}'""")
            assert "us-east-1  killed" in laptop.run("sudo docker exec double redoubt fault list") and is_healthy()
            assert laptop.run("sudo docker logs double").count("warning: the access key of --test is public") == 1
            with within(5, "stopping the container"):
                laptop.run("sudo docker stop --time 60 double")
            assert laptop.run("sudo docker inspect --format '{{.State.ExitCode}}' double; sudo docker rm double >/dev/null") == "0"

        laptop.run(f"sudo docker run --detach --name double -p 8000:7401 {tag} dev")
        eventually(lambda: "All regions serve" in laptop.run("sudo docker logs double"), 60, 0.2, "redoubt dev without --test")
        assert laptop.attempt("curl --max-time 10 http://127.0.0.1:8000/health").returncode != 0


def test_the_page_of_the_container(package, image):
    with Machines(["east1", "west1"], package, "podman-docker", "awscli") as machines, Reader(machines) as reader:
        at_once(lambda machine: load_image(machine, reader, image, *(["awscli"] if machine.name == "east1" else [])), machines.values())
        assert reader.follow(sections("container.md")["Try it"], "east1") == 6
        assert reader.follow(sections("container.md")["A node"], "east1") == 6
        assert reader.follow(sections("container.md")["Another node or region"], "west1") == 2
        west = machines["west1"]
        west.run(next(command for command, _ in page.steps(sections("container.md")["A node"]) if "--detach" in command))
        eventually(lambda: west.attempt("sudo podman healthcheck run redoubt").returncode == 0, 60, 0.2, "the image's health check")
        assert reader.follow(CREATE_A_REPLICA + READ_THE_REPLICA) == 2
        status = west.run("cat /proc/$(sudo docker inspect --format '{{.State.Pid}}' redoubt)/status")
        assert re.search(r"Uid:(\t65532){4}\nGid:(\t65532){4}\n", status) and "CapEff:\t0000000000000000" in status
        west.run("sudo docker exec redoubt redoubt key seal")
        eventually(lambda: west.attempt("sudo podman healthcheck run redoubt").returncode == 1, 60, 0.2, "a sealed node's health check")
        assert west.run("sudo docker stop --time 60 redoubt >/dev/null; sudo docker inspect --format '{{.State.ExitCode}}' redoubt") == "0"


@pytest.fixture(scope="module")
def machines(package):
    with Machines([*EAST, "west1", "former"], package, "awscli") as started:
        yield started


@pytest.fixture(scope="module")
def deployment(machines):
    """Installs the package as its page says, and creates two regions. Returns the reader, the number of commands, and their seconds."""
    with Reader(machines) as reader:
        began = time.monotonic()
        machines["east1"].run("sudo apt-get install awscli")
        commands = sum(reader.follow(sections("install.md")["Install it"], name) for name in [*EAST, "west1"])
        commands += reader.follow(TWO_REGIONS + CREATE_A_REPLICA + READ_THE_REPLICA)
        yield reader, commands, time.monotonic() - began


def test_the_page_of_the_package(machines, deployment):
    reader, commands, seconds = deployment
    print(f"{commands} commands in {seconds:.0f} s")
    assert commands == 12
    assert_duration(seconds, 300, "the installation")
    text = sections("install.md")["What a node has"]
    assert reader.follow("    $ sudo redoubt status\n    …us-east-1…us-west-2…\n", "east1") == 1
    eventually(lambda: machines["east1"].attempt("sudo redoubt status").returncode == 0, 60, 0.2, "a status without problems")
    assert set(machines["east1"].run("ls /etc/redoubt").split()) == set(re.findall(r"`([\w.]+)`", " ".join(re.findall(r"(?m)^\| `[^|]*", text))))
    assert [name for name in [*EAST, "west1"] if machines[name].path("etc/redoubt/ca.key").exists()] == ["east1", "west1"]
    assert [unit(machines[name], "UnitFileState") for name in [*EAST, "west1"]] == ["enabled"] * 4
    wait_for_voters(machines["east1"])
    assert "AccessDenied" in reader.terminals["east1"].enter("aws --endpoint-url $AWS_ENDPOINT_URL iam create-user --user-name bob")[0]


def wait_for_voters(machine):
    eventually(lambda: len(re.findall(r" (leader|voter) +live ", machine.attempt("sudo redoubt node list").stdout)) == 3, 60, 0.2, "three voters")


def give_next_release(package, folder, machines):
    """The same files under a later version, in place of the package that they have."""
    run("dpkg-deb", "--raw-extract", package, folder / "next")
    control = folder / "next/DEBIAN/control"
    control.write_text(re.sub(r"(?m)^(Version: .*)", r"\1+1", control.read_text()))
    run("dpkg-deb", "-Znone", "--build", folder / "next", folder / package.name)
    for machine in machines:
        shutil.copy(folder / package.name, machine.path(f"home/{USER}"))


@contextlib.contextmanager
def writing(machines, reader):
    """A client that goes to the next node when one fails. Afterwards, every write that was acknowledged is there."""
    key, secret = reader.terminals["east1"].run("echo $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY").split()
    config = botocore.config.Config(retries={"total_max_attempts": 1}, connect_timeout=5, read_timeout=20, proxies={})
    # By address: this machine does not know the names that are in their certificates.
    clients = [boto3.client("secretsmanager", "us-east-1", endpoint_url=f"https://{machine.address}:7400", verify=False, config=config,
                            aws_access_key_id=key, aws_secret_access_key=secret) for machine in machines]
    written, done = [], threading.Event()

    def write():
        for number, client in enumerate(itertools.cycle(clients)):
            with contextlib.suppress(botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
                written.append(client.create_secret(Name=f"during/{number}", SecretString="v")["Name"])
            if done.wait(0.05):
                return
    thread = threading.Thread(target=write)
    thread.start()
    try:
        eventually(lambda: written, 60, what="a first write")
        yield
        before = len(written)
        eventually(lambda: len(written) > before, 60, what="a write afterwards")
    finally:
        done.set()
        thread.join()
    assert set(written) <= {entry["Name"] for listed in clients[0].get_paginator("list_secrets").paginate() for entry in listed["SecretList"]}


@pytest.mark.filterwarnings("ignore:Unverified HTTPS request")
def test_a_group_upgrades_all_at_once_under_writes(machines, deployment, package, tmp_path):
    group = [machines[name] for name in EAST]
    [(command, _)] = page.steps(sections("upgrade.md")["With the package"])
    wait_for_voters(group[0])
    give_next_release(package, tmp_path, group)
    files = group[0].run("sudo sha256sum /etc/redoubt/*")
    with writing(group, deployment[0]):
        said = at_once(lambda machine: machine.run(command), group)
    assert all("redoubt: the node is ready." in text for text in said), said
    assert any("redoubt: handing over the leadership." in text for text in said), said
    away = sorted((int(unit(machine, "ActiveExitTimestampMonotonic")), int(unit(machine, "ActiveEnterTimestampMonotonic"))) for machine in group)
    assert away[0][0] > 0 and all(first[1] < second[0] for first, second in itertools.pairwise(away)), "two nodes were away together"
    assert all(machine.run(f"sudo readlink /proc/{unit(machine, 'MainPID')}/exe") == "/usr/bin/redoubt" for machine in group)
    assert group[0].run("sudo sha256sum /etc/redoubt/*") == files


def test_an_upgrade_leaves_the_majority(machines, deployment):
    east1, east3 = machines["east1"], machines["east3"]
    wait_for_voters(east1)
    pid = unit(east1, "MainPID")
    east3.run("sudo systemctl stop redoubt")
    try:
        eventually(lambda: re.search(r"as its leader sees it.* silent ", east1.attempt("sudo redoubt node list").stdout, re.S), 60, 0.2, "the loss")
        said = east1.run("sudo REDOUBT_RESTART_SECONDS=0 apt-get install --reinstall ./redoubt_*.deb")
        assert re.search(r"not restarting: only [01] of the region's 3 voters would be left", said) and unit(east1, "MainPID") == pid
    finally:
        east3.run("sudo systemctl start redoubt")


def test_an_upgrade_checks_the_configuration(machines, deployment):
    west = machines["west1"]
    pid, config = unit(west, "MainPID"), west.path("etc/redoubt/redoubt.conf")
    good = config.read_text()
    config.write_text(good.replace("[node]", "[node]\ncolour = red"))
    done = west.attempt("sudo apt-get install --reinstall ./redoubt_*.deb")
    config.write_text(good)
    assert done.returncode != 0 and "colour" in done.stdout and "has not been restarted" in done.stdout and unit(west, "MainPID") == pid
    said = west.run("sudo dpkg --configure --pending")
    assert "the region's only voter" in said and "the node is ready" in said and unit(west, "MainPID") != pid


def test_a_node_starts_without_the_mount_of_its_backups(machines, deployment):
    """The drop-in is the manual's. The node uses the mount as soon as it appears."""
    west = machines["west1"]
    config, drop_in = west.path("etc/redoubt/redoubt.conf"), west.path("etc/systemd/system/redoubt.service.d/backups.conf")
    before = config.read_text()
    drop_in.parent.mkdir(exist_ok=True)
    drop_in.write_text("\n".join(re.search(r"(\[Service\])\s+(ReadWritePaths=.*)", (ROOT / "docs/reference/backup.md").read_text()).groups()))
    config.write_text(f"{before}\n[backup]\ntarget = /mnt/nas/redoubt\n")
    west.path("etc/fstab").write_text("tmpfs /mnt/nas tmpfs noauto 0 0\n")
    try:
        west.run("sudo mkdir /mnt/nas; sudo systemctl daemon-reload; sudo systemctl restart redoubt")
        eventually(lambda: "nothing is mounted at /mnt/nas" in west.attempt("sudo redoubt backup status").stdout, 60, 0.2, "the missing mount")
        assert "nothing is mounted at /mnt/nas" in west.attempt("sudo redoubt config check").stdout
        assert "the node is ready" in west.run("sudo apt-get install --reinstall ./redoubt_*.deb")
        west.run("sudo mount /mnt/nas; sudo install -d -o redoubt /mnt/nas/redoubt; sudo redoubt backup create")
        west.run("sudo systemctl restart redoubt")
        eventually(lambda: west.attempt("sudo redoubt backup create").returncode == 0, 60, 0.2, "a backup after a start with the mount")
    finally:
        config.write_text(before)
        west.run("sudo systemctl restart redoubt")


def test_remove_and_purge_keep_keys_and_data(machines, deployment):
    reader, west = deployment[0], machines["west1"]
    files = west.run("sudo sha256sum /etc/redoubt/*")
    west.run("sudo apt-get remove redoubt")
    assert unit(west, "MainPID") == "0" and not west.path("usr/bin/redoubt").exists()
    west.run("sudo apt-get install ./redoubt_*.deb")
    assert reader.follow(READ_THE_REPLICA) == 1
    assert reader.follow(sections("install.md")["Upgrade and remove"], "west1") == 1
    assert unit(west, "MainPID") == "0" and west.run("sudo sha256sum /etc/redoubt/*") == files
    west.run("sudo apt-get install ./redoubt_*.deb")
    assert (unit(west, "UnitFileState"), unit(west, "ActiveState")) == ("disabled", "inactive")
    west.run("sudo systemctl enable --now redoubt")
    assert reader.follow(READ_THE_REPLICA) == 1


BY_HAND = """cd /etc/redoubt
install -d -m 0700 -o redoubt -g redoubt /var/lib/redoubt
redoubt key init --out root.key
redoubt user init --out credentials --account 123456789012
redoubt region ca --cert /var/lib/redoubt/ca.crt --key ca.key
redoubt region cert --ca-cert /var/lib/redoubt/ca.crt --ca-key ca.key --region us-east-1 \
    --cert /var/lib/redoubt/node.crt --key /var/lib/redoubt/node.key
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=former -keyout api.key -out api.crt
chown redoubt api.key /var/lib/redoubt/*
runuser -u redoubt -- redoubt node bootstrap --config /etc/redoubt/redoubt.conf
systemctl enable --now redoubt"""
WITH_A_PASSPHRASE = """cd /etc/redoubt
systemctl stop redoubt
rm -r root.key /var/lib/redoubt/data
echo a long enough passphrase | redoubt key init --out root.scrypt --passphrase -
chown redoubt root.scrypt
sed -i "s/^root_key = .*/root_key = passphrase:root.scrypt/" redoubt.conf
runuser -u redoubt -- redoubt node bootstrap --config /etc/redoubt/redoubt.conf
systemctl start redoubt"""


def test_a_node_that_was_set_up_by_hand(machines):
    """With the unit and the configuration of the release before packages, which the package then takes over."""
    machine = machines["former"]
    assert "nothing runs yet" in machine.run("sudo apt-get install ./redoubt_*.deb")
    assert (unit(machine, "UnitFileState"), unit(machine, "ActiveState")) == ("disabled", "inactive")
    machine.run("cp /usr/bin/redoubt program; sudo apt-get purge redoubt; sudo install program /usr/bin/redoubt; sudo mkdir /etc/redoubt")
    for name, folder in (("redoubt.service", "usr/lib/systemd/system"), ("redoubt.conf", "etc/redoubt")):
        machine.path(f"{folder}/{name}").write_text((FORMER / name).read_text())
    machine.run(f"sudo systemctl daemon-reload; sudo sh -ec '{BY_HAND}'")
    eventually(lambda: machine.attempt("sudo redoubt health").returncode == 0, 60, 0.2, "a ready node")
    machine.run("sudo redoubt user create kept --account 123456789012 --config /etc/redoubt/redoubt.conf")
    assert "the node is ready" in machine.run("sudo apt-get install ./redoubt_*.deb")
    assert "kept" in machine.run("sudo redoubt user list --account 123456789012 --config /etc/redoubt/redoubt.conf")
    assert "SetCredential" in machine.run("sudo systemctl cat redoubt") and unit(machine, "UnitFileState") == "enabled"
    machine.run("sudo systemctl reload redoubt")

    # The unit starts without the file root.key, and an upgrade does not seal the node.
    machine.run(f"sudo sh -ec '{WITH_A_PASSPHRASE}'")
    eventually(lambda: "sealed" in machine.attempt("sudo redoubt health").stdout, 60, 0.2, "a sealed node")
    machine.run("echo a long enough passphrase | sudo redoubt key unseal")
    pid = unit(machine, "MainPID")
    assert "not restarting: somebody has to type" in machine.run("sudo apt-get install --reinstall ./redoubt_*.deb")
    assert unit(machine, "MainPID") == pid


# ---- docs/applications.md ----

NODES = {"east1": "us-east-1", "west1": "us-west-2", "europe1": "eu-west-1"}
DATABASE = """apt-get install --no-install-recommends postgresql
echo "listen_addresses = '*'" >>/etc/postgresql/15/main/postgresql.conf
echo "host app app all scram-sha-256" >>/etc/postgresql/15/main/pg_hba.conf
systemctl restart postgresql@15-main
runuser -u postgres -- psql -c "CREATE ROLE app LOGIN PASSWORD 'first'" -c "CREATE DATABASE app OWNER app"
"""


def prepare_application_site(machines, reader):
    """Creates what the page assumes: three regions that may reach a database."""
    machines["db1"].path(f"home/{USER}/database.sh").write_text(DATABASE)
    commands = {"db1": "sudo sh -e database.sh", "east1": "sudo apt-get install ./redoubt_*.deb awscli"}
    at_once(lambda name: machines[name].run(commands.get(name, "sudo apt-get install ./redoubt_*.deb")), [*NODES, "db1"])
    reader.enter("sudo redoubt init --region us-east-1 --host east1", "east1")
    for name in ("west1", "europe1"):
        reader.enter(f"sudo redoubt invite {NODES[name]}={name}", "east1")
        reader.enter("echo redoubt1-… | sudo redoubt join", name)
    machines["east1"].run(f"sudo redoubt config set rotation.private_networks={machines['db1'].address}/32")
    eventually(lambda: machines["east1"].attempt("sudo redoubt status").returncode == 0, 60, 0.2, "a status without problems")


class Service:
    """The unit `app` of the page."""

    def __init__(self, machine):
        self.machine, self.passwords = machine, []

    def invocation(self):
        return self.machine.run("sudo systemctl show --property=InvocationID --value app")

    def answers(self):
        """Returns how many of the running process's queries the database has answered."""
        return self.machine.run(f"sudo journalctl --output=cat _SYSTEMD_INVOCATION_ID={self.invocation()}").count("(1 row)")

    def new_password(self):
        """Returns None while the service has a known password, or restarts."""
        read = self.machine.attempt("sudo cat '/run/credentials/app.service/app~db#password'")
        return read.stdout if read.returncode == 0 and read.stdout not in self.passwords else None

    def wait_for_new_password(self):
        self.passwords.append(eventually(self.new_password, 30, 0.1, "a new password"))
        self.wait_for_answers()

    def wait_for_answers(self):
        before = self.answers()
        eventually(lambda: self.answers() > before, 30, 0.2, "an answer of the database")

    def accepts(self, password):
        return self.machine.attempt(f"PGPASSWORD='{password}' psql -h db1 -U app -c 'SELECT 1'").returncode == 0


def test_the_page_of_applications(package):
    text = sections("applications.md")
    with Machines([*NODES, "db1", "web1"], package, "awscli", "postgresql", "postgresql-client") as machines, Reader(machines) as reader:
        web, service = machines["web1"], Service(machines["web1"])
        prepare_application_site(machines, reader)
        reader.follow(text["Store the password"])
        assert reader.follow(text["Start the service"]) == 3
        service.wait_for_new_password()
        reader.follow(text["Rotate the password"])
        service.wait_for_new_password()

        running = service.invocation()
        machines.network.unplug(list(machines).index("east1"))
        machines["east1"].switch_off()
        service.wait_for_answers()
        assert service.invocation() == running
        reader.follow(text["Lose a region"])
        began = time.monotonic()
        service.wait_for_new_password()
        print(f"The service had the new password {time.monotonic() - began:.1f} s after the rotation that followed the failover.")

        # A machine that starts afresh needs nothing from the lost region, which was the home of the identities.
        keys = web.run("sudo sh -c 'cat /var/lib/redoubt-machine/*'")
        web.run("sudo redoubt machine renew; sudo systemctl restart redoubt-agent; sudo systemctl restart app")
        assert web.run("sudo sh -c 'cat /var/lib/redoubt-machine/*'") != keys
        service.wait_for_answers()
        assert [service.accepts(password) for password in ["first", *service.passwords]] == [False, False, False, True]
        assert "authentication failed" not in web.run("sudo journalctl -u app")

        # The overlay's upper folder has everything that the machine has written to its disk.
        patterns = [word for password in service.passwords for word in ("-e", password)]
        found = subprocess.run(["grep", "-rlaF", *patterns, web.folder / "upper"], capture_output=True, text=True)
        assert (found.returncode, found.stdout) == (1, "")
        visible = web.run("sudo journalctl --all; ps axww")
        assert not [password for password in service.passwords if password in visible]
        assert web.attempt(r"sudo grep -rlE 'AKIA[A-Z0-9]{16}' /etc /var/lib/redoubt-machine ~root /home --exclude=*.deb").stdout == ""
