"""`redoubt config check` on the files of a real node: it agrees with a start, finds all problems at once, and leaves everything as it is."""
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import pytest

import machine
from clock import library, preloaded
from cluster import BINARY, Cluster
from settings import edit, reference

REGION = "us-east-1"
NODE = f"{REGION}/0"
PAGE = pathlib.Path(__file__).parents[2] / "docs" / "configuration.md"
SERVICE = 12345
DAY = 24 * 3600


def redoubt(*words, **options):
    return subprocess.run([BINARY, *words], check=True, stdout=subprocess.PIPE, text=True, timeout=60, **options).stdout


def check(config, **environment):
    """(errors, warnings)"""
    plain = {name: value for name, value in os.environ.items() if not name.startswith("AWS_") and name != "CREDENTIALS_DIRECTORY"}
    done = subprocess.run([BINARY, "config", "check", "--config", config], capture_output=True, text=True, timeout=60, env={**plain, **environment})
    errors, warnings = (re.findall(rf"(?m)^{kind}: (.*)$", done.stderr) for kind in ("error", "warning"))
    assert len(errors) + len(warnings) == len(done.stderr.splitlines()), done.stderr
    assert done.returncode == (1 if errors else 0) and f"{config} is {'not valid' if errors else 'valid'}" in done.stdout, done
    return errors, warnings


def assert_found(found, *patterns):
    """One finding for each pattern, and no other."""
    assert [pattern for pattern in patterns if not any(re.search(pattern, line) for line in found)] == [], found
    assert len(found) == len(patterns), found


@pytest.fixture(scope="module")
def prepared():
    with Cluster([REGION], nodes=3, options=["--tls", "yes"]) as cluster:
        yield cluster


@pytest.fixture
def config(prepared):
    """A copy of one node's files."""
    copy = prepared.folder / "copy"
    shutil.copytree(prepared.data, copy)
    yield copy / NODE / "redoubt.conf"
    shutil.rmtree(copy)


def certificate(config, name, *options, authority="../../ca"):
    redoubt("region", "cert", "--ca-cert", f"{authority}.crt", "--ca-key", f"{authority}.key", "--cert", f"{name}.crt", "--key", f"{name}.key",
            *options, cwd=config.parent)
    return {"cert": f"{name}.crt", "key": f"{name}.key"}


def test_the_page_beside_a_running_server():
    with Cluster([REGION]) as cluster:
        cluster.start()
        commands = re.findall(r"(?m)^    (redoubt .*)$", PAGE.read_text())
        printed = [redoubt(*shlex.split(command)[1:], cwd=cluster.node_folder(REGION)) for command in commands]
        assert len(printed) == 2 and "; log_format = logfmt" in printed[0] and printed[1] == "redoubt.conf is valid.\n"
        assert cluster.health(REGION)[0] == 200


def test_nothing_is_written(config):
    def files():
        return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in config.parents[2].rglob("*")}
    edit(config, node={"data": "new"}, backup={"target": "backups"}, audit={"file": "trail.log"})
    before = files()
    errors, warnings = check(config)
    assert_found(errors)
    assert_found(warnings, r"^\[node\] data: .*/new holds no store")
    assert files() == before


def test_the_defaults_of_the_reference_are_accepted(config):
    for name, (default, *_) in reference().items():
        section, key = name[1:].split("] ")
        if default.startswith("`"):
            edit(config, **{section: {key: default.strip("`")}})
    assert check(config) == ([], [])


def test_all_problems_at_once(config):
    (config.parent / "bad.json").write_text("{")
    (config.parent / "functions").write_text("[f]\nwebhok = http://127.0.0.1:1\n")
    (config.parent.parent / "root.key").chmod(0o644)
    edit(config, node={"log_levle": "info", "cache_mib": "lots"}, identity={"web_providers": "bad.json"},
         api={"credentials": "nowhere", "tls_key": "../1/node.key", "tls_client_ca": "bad.json"},
         peer={"listen": "127.0.0.1:7", "ca_key": "node.key"}, metrics={"listen": "127.0.0.1:7"}, raft={"members": "nobody", "address": "no host:7"},
         rotation={"functions": "functions", "events": "ftp://127.0.0.1/", "database_ca": "nowhere"}, peers={"eu-west-1": "aws:?ca=nowhere"},
         audit={"file": "nowhere/trail", "syslog": "carrier:pigeon", "http": "nonsense"}, backup={"target": "s3://", "recovery_key": "node.crt"})
    errors, warnings = check(config)
    assert_found(errors, r"redoubt.conf:\d+: \[node\] log_levle: no such setting; did you mean \[node\] log_level\?",
                 r"redoubt.conf:\d+: \[node\] cache_mib: must be a number", r"^\[identity\] web_providers: .*bad.json",
                 r"^\[api\] credentials: .*nowhere: No such file", r"^\[api\] tls_key: the private key does not belong", r"^\[api\] tls_client_ca: ",
                 r"^\[keys\] root_key: .*its mode must be 0600", r"^\[metrics\] listen: port 7 is also used by \[peer\] listen",
                 r"^\[raft\] members: 'nobody' is not", r"^\[raft\] address.*can reach", r"^\[rotation\] functions: .*functions:2",
                 r"^\[rotation\] events: ", r"^\[rotation\] database_ca: ", r"^\[peers\] eu-west-1: cannot read nowhere",
                 r"^\[audit\] file: cannot write to", r"^\[audit\] syslog: must be", r"^\[audit\] http: ", r"^\[backup\] target: ",
                 r"^\[backup\] recovery_key: ")
    assert_found(warnings, r"^\[peer\] ca_key: ", r"^\[backup\] credentials: is not set")


@pytest.mark.parametrize("text, why", [(None, "cannot read .*No such file"), ("[node\nregion = x\n", ":1: the section name does not end"),
                                       ("", r"\[node\] region: is not set.*Also missing: \[node\] data")])
def test_files_that_are_no_configuration(tmp_path, text, why):
    if text is not None:
        (tmp_path / "file").write_text(text)
    assert_found(check(tmp_path / "file")[0], why)


def test_the_problems_shown_are_bounded(tmp_path):
    (tmp_path / "file").write_text("nonsense\n" * 10000)
    assert len(check(tmp_path / "file")[0]) == 50


def test_peer_certificates_that_a_start_refuses(config):
    for name, options, why in (("west", ["--region", "eu-west-1"], "is for region eu-west-1"),
                               ("another", ["--region", REGION, "--node", "00000000000000aa"], "names another node")):
        edit(config, peer=certificate(config, name, *options))
        assert_found(check(config)[0], rf"^\[peer\] cert: .*{why}")
        done = subprocess.run([BINARY, "server", "--config", config], capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and why in done.stderr


def test_a_certificate_of_another_authority(config):
    redoubt("region", "ca", "--cert", "other.crt", "--key", "other.key", cwd=config.parent)
    node = redoubt("node", "id", "--config", config).strip()
    edit(config, peer=certificate(config, "strange", "--region", REGION, "--node", node, authority="other"))
    assert_found(check(config)[0], r"^\[peer\] cert: the authority in .*ca.crt does not accept .*strange.crt")


def test_certificates_that_expire(config):
    def check_in(days):
        return check(config, **preloaded(library(), FAKETIME=f"{days * DAY:+d}", FAKETIME_DONT_FAKE_MONOTONIC="1"))
    errors, warnings = check_in(2 * 365 - 10)
    assert_found(errors)
    assert_found(warnings, r"^\[api\] tls_cert: .* expires at 2", r"^\[peer\] cert: .* expires at 2")
    assert_found(check_in(3 * 365)[0], r"^\[api\] tls_cert: .* expired at 2", r"^\[peer\] cert: .* expired at 2")


def test_addresses(config):
    edit(config, api={"listen": "192.0.2.1:7400"}, metrics={"listen": "::1:7700", "allow_plain": "true"},
         raft={"listen": "0.0.0.0:7600", "address": None})
    errors, warnings = check(config)
    assert_found(errors, r"^\[metrics\] listen: .*write an IPv6 address as")
    assert_found(warnings, r"^\[api\] listen: 192.0.2.1 is not an address of this machine", r"^\[raft\] address: other nodes cannot reach")


def test_sources_of_the_root_key(config):
    program = config.parent / "program"
    program.write_text(f"#!/bin/sh\ncat {config.parent.parent}/root.key\n")
    program.chmod(0o700)
    edit(config, keys={"root_key": "program:program"})
    assert check(config) == ([], [])
    program.write_text("#!/bin/sh\necho top-secret\n")
    errors, _ = check(config)
    assert_found(errors, r"^\[keys\] root_key: the program's output is not a root key")
    assert "top-secret" not in errors[0]
    edit(config, keys={"root_key": "passphrase:nowhere"})
    assert_found(check(config)[0], r"^\[keys\] root_key: cannot read")
    edit(config, keys={"root_key": "pkcs11:token=a;object=b?module-path=/nowhere"})
    assert_found(check(config)[1], r"^\[keys\] root_key: not checked")


def test_credentials_that_only_the_service_gets(config):
    folder = "/run/credentials/no-such.service"
    edit(config, api={"credentials": f"{folder}/credentials"}, keys={"root_key": f"{folder}/root.key"})
    errors, warnings = check(config)
    assert_found(errors)
    assert_found(warnings, r"^\[api\] credentials: not checked", r"^\[keys\] root_key: not checked")
    assert_found(check(config, CREDENTIALS_DIRECTORY=folder)[0], r"^\[api\] credentials: cannot open", r"^\[keys\] root_key: cannot open")


def test_root_checks_as_the_owner_of_the_data(prepared, config):
    if os.geteuid() != 0:
        machine.lacks("root's rights")
    prepared.folder.chmod(0o755)
    (config.parent / "functions").write_text("[f]\nprogram = /bin/true\nuser = nobody\n")
    edit(config, rotation={"functions": "functions"})
    for path in [config.parents[2], *config.parents[2].rglob("*")]:
        os.chown(path, SERVICE, SERVICE)
    assert check(config) == ([], [])
    for path in config, config.parent.parent / "root.key":
        os.chown(path, 0, 0)
        path.chmod(0o600)
    assert_found(check(config)[0], r"^cannot read .*redoubt.conf: Permission denied", r"^\[keys\] root_key: cannot open .*Permission denied")
