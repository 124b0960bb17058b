"""`redoubt node prepare` on loopback, with a file as the record of the founding. test_helm.py has it in pods."""
import os
import re
import shutil
import signal
import subprocess

import pytest

from cluster import BINARY, eventually, free_base_port, release_ports

CONFIG = """[node]\nregion = us-east-1\ndata = data-{i}\n[api]\nlisten = 127.0.0.1:{port}\ncredentials = credentials\n[keys]\nroot_key = root.key
[peer]\nlisten = 127.0.0.1:{peer}\nca = ca.crt\ncert = {i}.crt\nkey = {i}.key\n[metrics]\nlisten = -
[raft]\nlisten = 127.0.0.1:{raft}\njoin_by_certificate = true\n"""
SECONDS = 60


class Region:
    """The files of two nodes."""

    def __init__(self, folder):
        self.folder, self.port, self.processes = folder, free_base_port(1, 2), []
        self.nodes = ",".join(f"127.0.0.1:{self.port + 1000 + i}" for i in range(2))
        self.run("key", "init", "--out", "root.key")
        self.run("user", "init", "--out", "credentials", "--account", "123456789012")
        self.run("region", "ca", "--cert", "ca.crt", "--key", "ca.key")
        for i in range(2):
            self.certify(i, "--node", f"{0xa0 + i:016x}")
            (folder / f"{i}.conf").write_text(CONFIG.format(i=i, port=self.port + i, peer=self.port + 1000 + i, raft=self.port + 2000 + i))

    def certify(self, i, *options):
        for name in (f"{i}.crt", f"{i}.key"):
            (self.folder / name).unlink(missing_ok=True)
        self.run("region", "cert", "--ca-cert", "ca.crt", "--ca-key", "ca.key", "--region", "us-east-1", "--cert", f"{i}.crt",
                 "--key", f"{i}.key", *options)

    def run(self, *words, status=0):
        done = subprocess.run([BINARY, *words], cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=SECONDS)
        assert done.returncode == status, done.stdout
        return done.stdout

    def words(self, i, *options):
        return ["node", "prepare", "--config", f"{i}.conf", "--nodes", self.nodes, "--record", "founded", *options]

    def start(self, words, until):
        """A process that has printed this."""
        path = self.folder / f"{len(self.processes)}.log"
        with open(path, "wb") as log:
            self.processes.append(subprocess.Popen([BINARY, *words], cwd=self.folder, stdout=log, stderr=log))
        eventually(lambda: until in path.read_text(), SECONDS, what=f"'{until}' in {path}")
        return self.processes[-1]

    def serve(self, i):
        return self.start(["server", "--config", f"{i}.conf"], "server.started")

    def wait_voters(self, n):
        def voters():
            return len(re.findall(r"(leader|voter) +live", self.run("node", "list", "--config", "0.conf")))
        eventually(lambda: voters() == n, SECONDS, 0.1, f"{n} voters")


@pytest.fixture
def region(tmp_path):
    made = Region(tmp_path)
    yield made
    for process in made.processes:
        process.kill()
        process.wait()
    release_ports(made.port)


def stop(process):
    process.send_signal(signal.SIGTERM)
    return process.wait(SECONDS)


def test_the_first_node_founds_and_the_other_waits_for_it(region):
    second = region.start(region.words(1), "no node of region us-east-1 answers")
    assert not (region.folder / "founded").exists()
    assert "has founded" in region.run(*region.words(0))
    assert "has its store" in region.run(*region.words(0))
    region.serve(0)
    assert "a server runs" in region.run(*region.words(0), status=1)
    assert second.wait(SECONDS) == 0
    region.serve(1)
    region.wait_voters(2)


@pytest.mark.parametrize("lost", ["data-0", "data-0/store"])
def test_a_region_is_founded_once(region, lost):
    region.run(*region.words(0))
    shutil.rmtree(region.folder / lost)
    assert stop(region.start(region.words(0), "the region was founded before")) == 1
    region.run("server", "--config", "0.conf", status=1)  # which leaves a store without a beginning
    waiting = region.start(region.words(0), "the region was founded before")
    (region.folder / "founded").unlink()
    assert waiting.wait(SECONDS) == 0


def test_a_successor_takes_no_volume_of_the_lost_site(region):
    successor = [*region.words(0)[:-1], "founded-7", "--generation", "7"]
    region.run(*region.words(0))
    stop(region.start(successor, "lacks generation 7"))
    region.certify(0, "--node", f"{0xa0:016x}", "--generation", "7")
    stop(region.start(successor, "Delete the volume"))
    shutil.rmtree(region.folder / "data-0")
    assert "another region in [identity] home" in region.run(*successor, status=1)
    with open(region.folder / "0.conf", "a") as config:
        config.write("[identity]\nhome = eu-west-1\n[peers]\neu-west-1 = 127.0.0.1:1\n")
    assert "has founded" in region.run(*successor)
    assert "has its store" in region.run(*successor)
    stop(region.start(region.words(0), "Set the region's generation again"))


def test_a_founding_that_was_cut_short_goes_on(region):
    (region.folder / "data-0").mkdir(0o700)
    for name in ("data-0/founding", "founded"):
        (region.folder / name).write_text("ab" * 16)
    assert "has founded" in region.run(*region.words(0))


def test_a_node_that_answers_counts_more_than_a_missing_record(region):
    region.run("node", "bootstrap", "--config", "0.conf")  # with an id of its own making
    assert "is the data folder of node" in region.run(*region.words(0), status=1)
    shutil.rmtree(region.folder / "data-0")
    region.run("node", "prepare", "--config", "1.conf", "--nodes", ",".join(reversed(region.nodes.split(","))), "--record", "elsewhere")
    region.serve(1)
    assert "has joined" in region.run(*region.words(0))
    assert (region.folder / "founded").exists()


def test_members_take_a_certificate_only_where_they_are_told_to(region):
    config = region.folder / "0.conf"
    config.write_text(config.read_text().replace("join_by_certificate = true\n", ""))
    region.run(*region.words(0))
    region.serve(0)
    assert stop(region.start(region.words(1), "join_by_certificate on the members")) == 1
    assert "00000000000000a1" not in region.run("node", "list", "--config", "0.conf")


def test_without_a_record_or_while_held_nothing_is_founded(region):
    stop(region.start(region.words(0)[:-2], "no node of region us-east-1 answers"))
    (region.folder / "hold").touch()
    held = region.start(region.words(0, "--hold", "hold"), "is held")
    assert not (region.folder / "data-0" / "store").exists()
    assert region.run("node", "id", "--config", "0.conf") == "00000000000000a0\n"
    (region.folder / "hold").unlink()
    assert held.wait(SECONDS) == 0 and (region.folder / "data-0" / "store").exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root makes files for others")
def test_what_root_prepares_belongs_to_the_owner_of_the_folder(region):
    for i, words in enumerate((region.words(0), ["node", "bootstrap", "--config", "1.conf"])):
        data = region.folder / f"data-{i}"
        data.mkdir(0o700)
        os.chown(data, 65532, 65532)
        region.run(*words)
        assert {path.stat().st_uid for path in data.rglob("*")} == {65532}


def test_bad_input(region, monkeypatch):
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    for options, complaint in ((("--nodes", "here"), "'here' is not HOST:PEERPORT"), (("--nodes", region.nodes + ","), "'' is not HOST:PEERPORT"),
                               (("--nodes", ",".join(["127.0.0.1:1"] * 65)), "more than 64"), (("--nodes", "127.0.0.1:1"), "does not name this node"),
                               (("--record", "configmap:a/b"), "not the name of a ConfigMap"), (("--record", "configmap:a"), "only in a pod"),
                               (("--record", "nowhere/founded"), "cannot create nowhere/founded")):
        assert complaint in region.run(*region.words(0, *options), status=1)
    region.certify(0)
    assert "names no node of region us-east-1" in region.run(*region.words(0), status=1)
    assert not (region.folder / "data-0" / "store").exists()
