"""`redoubt dev` as a user meets it: announces, serves, restarts what dies, stops on Ctrl-C, finds its data again."""
import configparser
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

import boto3
import pytest
from botocore.exceptions import ClientError

import evidence
from clock import Clock
from cluster import BINARY, START_SECONDS, eventually, free_base_port
from dev import Dev, read_env

DAY = 24 * 3600


def start_dev(folder, port):
    """With a child that it did not start, as process 1 of a container gets them."""
    return subprocess.Popen(["sh", "-c", 'true & exec "$0" "$@"', BINARY, "dev", "--data", str(folder), "--port", str(port)],
                            start_new_session=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def children(pid):
    return [int(p) for p in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def client(env, region, service="secretsmanager"):
    return boto3.client(service, region_name=region, endpoint_url=env["AWS_ENDPOINT_URL"],
                        aws_access_key_id=env["AWS_ACCESS_KEY_ID"], aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])


def test_dev_from_first_start_to_second():
    with evidence.temporary("dev-") as temporary:
        folder, port = pathlib.Path(temporary) / "data", free_base_port(3)
        dev = start_dev(folder, port)
        try:
            eventually((folder / "env").exists, START_SECONDS, what="the env file")
            env = read_env(folder)
            assert not list(folder.rglob("reserve"))
            urls = {"AWS_ENDPOINT_URL"} | {f"AWS_ENDPOINT_URL_{service}" for service in ("SECRETS_MANAGER", "STS", "KMS", "IAM", "SIGNIN")}
            assert set(env) == urls | {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_DEFAULT_REGION", "AWS_REGION",
                                       "REDOUBT_ENDPOINT_US_EAST_1", "REDOUBT_ENDPOINT_US_WEST_2", "REDOUBT_ENDPOINT_EU_WEST_1"}
            assert {env[url] for url in urls} == {env["REDOUBT_ENDPOINT_US_EAST_1"]} and env["AWS_REGION"] == env["AWS_DEFAULT_REGION"] == "us-east-1"
            used = {"AWS_PROFILE": "work", "AWS_SESSION_TOKEN": "of a role", "AWS_REGION": "ap-south-1", "AWS_USE_FIPS_ENDPOINT": "true", "PATH": "/usr/bin:/bin"}
            shell = subprocess.run(["sh", "-c", '. "$0"; env', folder / "env"], env=used, capture_output=True, text=True, check=True).stdout
            assert {line for line in shell.splitlines() if line.startswith("AWS_")} == {f"{k}={v}" for k, v in env.items() if k.startswith("AWS_")}
            profile = configparser.ConfigParser()
            profile.read(folder / "aws-config")
            assert profile["profile redoubt"]["aws_secret_access_key"] == env["AWS_SECRET_ACCESS_KEY"]
            assert profile[f"services {profile['profile redoubt']['services']}"]["sts"].split() == ["endpoint_url", "=", env["AWS_ENDPOINT_URL"]]
            assert env["REDOUBT_ENDPOINT_EU_WEST_1"] == f"http://127.0.0.1:{port + 20}"
            for secret_file in ["env", "credentials", "ca.key", "us-east-1/root.key", "us-east-1/node.key"]:
                assert (folder / secret_file).stat().st_mode & 0o077 == 0, secret_file
            roots = {(folder / r / "root.key").read_text() for r in ("us-east-1", "us-west-2", "eu-west-1")}
            assert len(roots) == 3  # regions share no root key
            client(env, "us-east-1").create_secret(Name="kept", SecretString="v", AddReplicaRegions=[{"Region": "eu-west-1"}])
            eventually(lambda: client(env, "us-east-1").describe_secret(SecretId="kept")["ReplicationStatus"][0]["Status"] == "InSync")

            # Clients of other services are led here by the same variables: each is told in the form that it reads.
            for service, operation in (("logs", "describe_log_groups"), ("lambda", "list_functions"), ("s3", "list_buckets"),
                                       ("ec2", "describe_regions"), ("sns", "list_topics"), ("dynamodb", "list_tables")):
                with pytest.raises(ClientError, match=f"This server does not have the service {service}, only secretsmanager, sts, "):
                    getattr(client(env, "us-east-1", service), operation)()

            # A region that dies comes back by itself.
            before = children(dev.pid)
            assert len(before) == 3
            os.kill(before[0], signal.SIGKILL)
            eventually(lambda: len(children(dev.pid)) == 3 and set(children(dev.pid)) != set(before), START_SECONDS,
                       what="the restarted region")

            os.killpg(dev.pid, signal.SIGINT)  # what a terminal's Ctrl-C does
            output, _ = dev.communicate(timeout=60)
            assert dev.returncode == 0, output
            assert re.search(r"export AWS_ACCESS_KEY_ID=\S+", output)
            for pid in before:
                assert not pathlib.Path(f"/proc/{pid}").exists()

            # Settings of one's own outlive a start; a mistake in them is told before anything runs.
            own = folder / "settings.conf"
            (folder / "providers.json").write_text(json.dumps({"providers": []}))
            for text, reason in (("[api]\nlisten = 127.0.0.1:1\n", "settings.conf:2: [api] listen: redoubt dev sets this itself"),
                                 ("[api]\nworkers = many\n", "settings.conf: [api] workers: must be a number")):
                own.write_text(text)
                refused = subprocess.run([BINARY, "dev", "--data", str(folder), "--port", str(port)], capture_output=True, text=True, timeout=60, check=False)
                assert refused.returncode == 1 and reason in refused.stderr, refused
            own.write_text("[identity]\nweb_providers = providers.json  ; ours\n[node]\nlog_level = info\n")

            (folder / "env").unlink()
            dev = start_dev(folder, port)
            eventually((folder / "env").exists, START_SECONDS, what="the env file of the second start")
            assert read_env(folder) == env
            written = (folder / "us-east-1" / "redoubt.conf").read_text()
            assert f'web_providers = "{folder}/providers.json"' in written and re.findall("log_level = .*", written) == ['log_level = "info"']
            assert client(env, "us-east-1").get_secret_value(SecretId="kept")["SecretString"] == "v"
            assert client(env, "eu-west-1").get_secret_value(SecretId="kept")["SecretString"] == "v"
        finally:
            dev.send_signal(signal.SIGTERM)
            dev.communicate(timeout=60)


def test_the_home_of_users_stays_where_it_was():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        for regions, home in (("us-west-2", "us-west-2"), ("us-east-1,us-west-2", "us-west-2"), ("us-east-1,us-west-2", "us-west-2"),
                              ("us-east-1,eu-west-1", "us-east-1")):
            subprocess.run([BINARY, "dev", "--start", "no", "--data", str(folder), "--regions", regions], check=True, timeout=60)
            assert {re.search(r"(?m)^home = (.*)$", (folder / region / "redoubt.conf").read_text())[1] for region in regions.split(",")} == {home}


def test_the_regions_die_with_dev():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        dev = start_dev(folder, free_base_port(3))
        eventually((folder / "env").exists, START_SECONDS, what="the env file")
        pids = children(dev.pid)
        dev.kill()
        dev.wait()
        eventually(lambda: not any(pathlib.Path(f"/proc/{p}").exists() for p in pids), 30, what="the end of the regions")
        dev.stdout.close()


def test_a_second_dev_is_told_what_is_in_its_way():
    with evidence.temporary("dev-") as temporary:
        folder, port = pathlib.Path(temporary) / "data", free_base_port(3)
        first = start_dev(folder, port)
        try:
            eventually((folder / "env").exists, START_SECONDS, what="the env file")
            for other, reason in ((folder, "another redoubt dev runs on"),
                                  (pathlib.Path(temporary) / "other", f"cannot listen on 127.0.0.1:{port}")):
                second = start_dev(other, port)
                output, _ = second.communicate(timeout=60)
                assert second.returncode == 1 and reason in output and "serve" not in output, output
            assert (folder / "env").exists()
        finally:
            first.send_signal(signal.SIGTERM)
            first.communicate(timeout=60)


def prepare(folder, *options, env=None):
    return subprocess.run([BINARY, "dev", "--start", "no", "--data", str(folder), *options], capture_output=True, text=True, timeout=60,
                          env={**os.environ, **(env or {})})


def test_files_are_prepared_with_an_empty_credentials_file(tmp_path):
    (tmp_path / "credentials").touch(0o600)
    done = prepare(tmp_path)
    assert done.returncode == 0 and (tmp_path / "us-east-1" / "redoubt.conf").exists(), done.stderr


def test_a_folder_that_others_can_write_to_gets_no_keys():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        folder.mkdir()
        for mode in (0o777, 0o1777, 0o770):
            folder.chmod(mode)
            done = prepare(folder)
            assert done.returncode == 1 and "can be written by others" in done.stderr
            assert list(folder.iterdir()) == []
        folder.chmod(0o755)
        assert prepare(folder).returncode == 0


def test_a_file_in_the_way_is_not_written_to():
    with evidence.temporary("dev-") as temporary:
        folder, victim = pathlib.Path(temporary) / "data", pathlib.Path(temporary) / "victim"
        assert prepare(folder).returncode == 0
        victim.write_text("mine")
        (folder / "us-east-1" / "redoubt.conf.new").symlink_to(victim)
        left = folder / "us-west-2" / "redoubt.conf.new"
        left.write_text("")
        left.chmod(0o666)
        assert prepare(folder).returncode == 0
        assert victim.read_text() == "mine"
        for region in ("us-east-1", "us-west-2"):
            assert (folder / region / "redoubt.conf").lstat().st_mode & 0o7777 == 0o600


def test_plain_http_needs_an_address_of_this_machine():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        assert prepare(folder).returncode == 0
        config = folder / "us-east-1" / "redoubt.conf"
        text = config.read_text()
        for host in ("127.0.0.1.example.net", "127.example.net", "127.0.0", "0.0.0.0", "[::]", "localhost.example.net"):
            config.write_text(re.sub(r"listen = 127\.0\.0\.1:(\d+)\nworkers", lambda m: f"listen = {host}:{m[1]}\nworkers", text))
            done = subprocess.run([BINARY, "server", "--config", str(config)], capture_output=True, text=True, timeout=30)
            assert done.returncode == 1 and "is not loopback" in done.stderr, host


def test_three_nodes_on_ipv6():
    """They serve, and starting together they do not complain that the others are not there yet."""
    with Dev(nodes=3, regions=["us-east-1"]) as dev:
        dev.start(options=("--bind", "[::1]"))
        env = read_env(dev.folder)
        assert env["AWS_ENDPOINT_URL"].startswith("http://[::1]:")
        client(env, "us-east-1").create_secret(Name="six", SecretString="x")
        roles = eventually(lambda: (lambda rows: rows if all(row[2] in ("leader", "follower") for row in rows.values()) else None)(dev.list()),
                           START_SECONDS, what="three roles")
        assert len(roles) == 3
        assert "transport.unreachable" not in dev.output(), dev.output()


def layout(folder):
    """Files below it, without what a store consists of."""
    return {str(p.relative_to(folder)) for p in folder.rglob("*") if p.is_file() and p.parent.name != "store"}


NODE_FILES = ("redoubt.conf", "node.crt", "node.key", "data/node-id")


def names_of(certificate):
    shown = subprocess.run(["openssl", "x509", "-in", str(certificate), "-noout", "-ext", "subjectAltName"],
                           capture_output=True, text=True, check=True, timeout=30).stdout
    return set(re.findall(r"DNS:([^,\s]+)", shown))


def ends_within(certificate, seconds):
    return subprocess.run(["openssl", "x509", "-in", str(certificate), "-noout", "-checkend", str(seconds)],
                          capture_output=True, timeout=30).returncode == 1


def id_of(data):
    """As others write it: the file has its lowest byte first."""
    return bytes.fromhex((data / "node-id").read_text())[::-1].hex()


def test_regions_of_three_nodes_on_disk():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        done = prepare(folder, "--regions", "us-east-1,us-west-2", "--nodes", "3", "--port", "8001")
        assert done.returncode == 0, done.stderr
        shared = {"ca.crt", "ca.key", "credentials", "lock", "settings.conf"}
        of_regions = {f"{r}/{f}" for r in ("us-east-1", "us-west-2") for f in ("root.key", "nodes")}
        of_nodes = {f"{r}/{n}/{f}" for r in ("us-east-1", "us-west-2") for n in range(3) for f in NODE_FILES}
        assert layout(folder) == shared | of_regions | of_nodes
        ids = {id_of(folder / r / str(n) / "data") for r in ("us-east-1", "us-west-2") for n in range(3)}
        assert len(ids) == 6
        node = folder / "us-west-2" / "1"
        assert names_of(node / "node.crt") == {"us-west-2.redoubt", f"{id_of(node / 'data')}.us-west-2.redoubt", "localhost"}
        text = (node / "redoubt.conf").read_text()
        for line in ("listen = 127.0.0.1:8012", "listen = 127.0.0.1:9012", "listen = 127.0.0.1:10012", "root_key = ../root.key",
                     "us-east-1 = 127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003"):
            assert line in text.splitlines(), line
        for path in folder.rglob("*"):
            assert path.lstat().st_mode & 0o077 == 0 or path.parent.name == "store", path

        # Nothing is made twice, and the number of nodes is the region's own.
        before = {f: (folder / f).read_bytes() for f in layout(folder)}
        assert prepare(folder, "--regions", "us-east-1,us-west-2", "--port", "8001").returncode == 0
        assert {f: (folder / f).read_bytes() for f in layout(folder)} == before
        for nodes in ("1", "5"):
            done = prepare(folder, "--regions", "eu-west-1,us-west-2", "--nodes", nodes)
            assert done.returncode == 1 and f"us-west-2 was made with 3 nodes, not {nodes}: give --nodes 3" in done.stderr
        assert not (folder / "eu-west-1").exists()
        # A further region has as many.
        assert prepare(folder, "--regions", "eu-west-1,us-west-2").returncode == 0
        assert (folder / "eu-west-1" / "nodes").read_text() == "3\n" and (folder / "eu-west-1" / "2" / "node.crt").exists()


def test_a_store_that_was_lost_is_not_made_anew():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        assert prepare(folder, "--nodes", "3", "--regions", "us-east-1").returncode == 0
        shutil.rmtree(folder / "us-east-1" / "1" / "data" / "store")
        assert prepare(folder, "--regions", "us-east-1").returncode == 0
        assert not (folder / "us-east-1" / "1" / "data" / "store").exists()
        # Stores that began, but no word that all did: with other addresses their first entries would differ; with the same it goes on.
        (folder / "us-east-1" / "nodes").unlink()
        done = prepare(folder, "--nodes", "3", "--regions", "us-east-1", "--port", "24566")
        assert done.returncode == 1 and f"{folder}/us-east-1: the creation of this region was interrupted" in done.stderr
        assert prepare(folder, "--nodes", "3", "--regions", "us-east-1").returncode == 0
        assert (folder / "us-east-1" / "1" / "data" / "store").exists() and (folder / "us-east-1" / "nodes").read_text() == "3\n"
        (folder / "us-east-1" / "nodes").write_text("four\n")
        done = prepare(folder, "--regions", "us-east-1")
        assert done.returncode == 1 and "us-east-1/nodes does not hold a number of nodes" in done.stderr


def test_a_certificate_of_another_node_is_replaced():
    with evidence.temporary("dev-") as temporary:
        folder = pathlib.Path(temporary) / "data"
        regions = ("--nodes", "3", "--regions", "us-east-1")
        assert prepare(folder, *regions).returncode == 0
        first, second = (folder / "us-east-1" / n for n in "01")
        for name in ("node.crt", "node.key"):
            shutil.copy(first / name, second / name)
        kept = (first / "node.crt").read_bytes()
        assert prepare(folder, *regions).returncode == 0
        assert f"{id_of(second / 'data')}.us-east-1.redoubt" in names_of(second / "node.crt")
        assert (first / "node.crt").read_bytes() == kept


def test_certificates_are_renewed_before_they_end():
    """Which they do after two years."""
    with evidence.temporary("dev-") as temporary:
        folder, clock = pathlib.Path(temporary) / "data", Clock(pathlib.Path(temporary))
        certificate = folder / "us-east-1" / "1" / "node.crt"
        with Dev(nodes=3, regions=["us-east-1"], folder=folder) as dev:
            options = ("--nodes", "3", "--regions", "us-east-1", "--port", str(dev.port))
            clock.move(-750 * DAY)
            assert prepare(folder, *options, env=clock.environment()).returncode == 0
            first = certificate.read_bytes()
            assert ends_within(certificate, 0)
            clock.move(-400 * DAY)  # when it had more than a year left
            assert prepare(folder, *options, env=clock.environment()).returncode == 0
            assert certificate.read_bytes() == first
            dev.start()
            dev.client("us-east-1").create_secret(Name="renewed", SecretString="v")
        assert not ends_within(certificate, 700 * DAY)


def test_wrong_usage_is_told():
    for arguments in (["dev", "--regions", "nowhere"], ["dev", "--nodes", "2"], ["dev", "--nodes", "7"], ["dev", "--nodes", "3x"],
                      ["dev", "--nodes", "0"], ["dev", "--port", "62001"], ["dev", "--bind", "::1"], ["server"], ["nothing"]):
        with evidence.temporary("dev-") as temporary:
            done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, cwd=temporary, timeout=30)
            assert done.returncode in (1, 2) and done.stderr.strip()


def test_output_that_is_lost():
    """A document that a full disk cut off is no success; a reader who has seen enough is none of our business."""
    with open("/dev/full", "w") as full:
        done = subprocess.run([BINARY, "--help"], stdout=full, stderr=subprocess.PIPE, text=True)
    assert done.returncode == 1 and "could not be written" in done.stderr
    assert subprocess.run(["bash", "-c", 'set -o pipefail; "$0" --help | true', BINARY]).returncode == 0
