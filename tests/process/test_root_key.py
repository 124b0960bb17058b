"""The root key of real nodes: where they have it from, sealed and unsealed, and another one for the region while it works."""
import hmac
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading
import time
import urllib.error
import urllib.request

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.exceptions
import pytest

from cluster import Cluster, eventually
from machine import lacks
from runbook import members

REGION = "us-east-1"
PASSPHRASE = "a passphrase, as long as it should be"
SEALED = "This node has no root key and cannot encrypt or decrypt secrets."
ACCOUNTS = 200  # each has a KMS key of its own; more than fit a command


def key(cluster, node, verb, *arguments, text=None, fails=False):
    """`redoubt key VERB` with the configuration of a node; what it printed."""
    done = subprocess.run([cluster.binary(node), "key", verb, *arguments, "--config", str(cluster.config(node))], input=text or "", text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=90)
    assert (done.returncode != 0) == fails, f"key {verb} on {node}: {done.returncode}\n{done.stdout}"
    return done.stdout


def status(cluster, node):
    return json.loads(key(cluster, node, "status", "--json"))


def configure(cluster, node, root_key, **more):
    config = cluster.config(node)
    lines = "".join(f"\n{name} = {value}" for name, value in more.items())
    text, n = re.subn(r"(?m)^root_key = .*$", lambda _: f"root_key = {root_key}{lines}", config.read_text())
    assert n == 1
    config.write_text(text)


def own_files(cluster):
    """Each node of the region has its root key in a file of its own, as on machines of their own."""
    files = {}
    for node in cluster.nodes_of():
        files[node] = cluster.node_folder(node) / "own-root.key"
        shutil.copy(cluster.data / REGION / "root.key", files[node])
        configure(cluster, node, files[node])
    return files


def error_of(call, **arguments):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(**arguments)
    answer = caught.value.response
    return answer["ResponseMetadata"]["HTTPStatusCode"], answer["Error"]["Message"]


def test_sealed_by_hand():
    with Cluster(regions=(REGION,), nodes=3) as cluster:
        cluster.start()
        root = (cluster.data / REGION / "root.key").read_text()
        cluster.client(REGION, retries=5).create_secret(Name="a", SecretString="one")
        leader = cluster.wait_leader(REGION)
        assert key(cluster, leader, "seal").startswith("sealed: sealed by hand")
        assert error_of(cluster.client(REGION, via=leader).get_secret_value, SecretId="a") == (503, SEALED)
        assert error_of(cluster.client(REGION, via=leader, service="sts").assume_role_with_web_identity, RoleArn="arn:aws:iam::123456789012:role/a",
                        RoleSessionName="unsigned", WebIdentityToken="a.b.c.") == (503, SEALED)
        # It gives up to lead, and the others serve, writes too.
        other = cluster.wait_leader(REGION, other_than=leader)
        client = cluster.client(REGION, via=other, retries=5)
        client.put_secret_value(SecretId="a", SecretString="two")
        # It goes on with its group, and tells how it is.
        assert cluster.health(leader)[0] == 503 and cluster.metric(leader, "redoubt_node_sealed") == 1
        with urllib.request.urlopen(cluster.metrics_endpoint(leader) + "/status", timeout=5) as answer:
            told = json.load(answer)
            assert told["sealed"] and not told["ready"] and "root key" in told["reason"]
        for node in cluster.nodes_of():
            eventually(lambda: members(cluster, node)[cluster.node_id(leader)]["sealed"], what=f"{node} shows which one is sealed")
        assert "sealed         yes" in cluster.node_command(leader, "status")
        # A person's word counts until the next one: the file would be there.
        time.sleep(2.5)
        assert status(cluster, leader)["sealed"]
        assert "not the region's root key" in key(cluster, leader, "unseal", text="11" * 32, fails=True)
        assert "the input is not a root key" in key(cluster, leader, "unseal", text="a passphrase", fails=True)
        assert status(cluster, leader)["sealed"]
        assert key(cluster, leader, "unseal", text=root).startswith("unsealed\n")
        cluster.wait_ready(leader)
        assert cluster.client(REGION, via=leader, retries=5).get_secret_value(SecretId="a")["SecretString"] == "two"

        # All of them: nothing is served, and what is unsealed first leads.
        for node in cluster.nodes_of():
            key(cluster, node, "seal")
        assert error_of(client.put_secret_value, SecretId="a", SecretString="x") == (503, SEALED)
        key(cluster, leader, "unseal", text=root)
        eventually(lambda: cluster.leader(REGION) == leader, what="the one that can leads")
        cluster.client(REGION, via=leader, retries=5).put_secret_value(SecretId="a", SecretString="three")
        for node in cluster.nodes_of():
            assert root.strip() not in cluster.log_path(node).read_text()


def test_a_passphrase_that_is_typed(tmp_path):
    with Cluster(regions=(REGION,)) as cluster:
        parameters = cluster.node_folder(REGION) / "root.scrypt"
        make = [cluster.binary(REGION), "key", "init", "--out", str(parameters), "--passphrase", "-"]
        subprocess.run(make, input=PASSPHRASE + "\n", text=True, check=True, timeout=60)
        configure(cluster, REGION, "passphrase:root.scrypt")
        cluster.start(wait=False)
        eventually(lambda: cluster.health(REGION)[0] == 503, what="a door that is open")
        eventually(lambda: status(cluster, REGION).get("why") == "the root key must be entered with `redoubt key unseal`", what="the reason")
        assert error_of(cluster.client(REGION).list_secrets) == (503, SEALED)
        assert "is wrong" in key(cluster, REGION, "unseal", text=PASSPHRASE + "r", fails=True)
        key(cluster, REGION, "unseal", text=PASSPHRASE)
        cluster.wait_ready(REGION)
        cluster.client(REGION).create_secret(Name="a", SecretString="one")
        cluster.stop(REGION)

        # From a file, and as systemd gives it.
        kept = tmp_path / "passphrase"
        kept.write_text(PASSPHRASE + "\n")
        kept.chmod(0o600)
        configure(cluster, REGION, "passphrase:root.scrypt", passphrase=kept)
        cluster.start()
        assert cluster.client(REGION).get_secret_value(SecretId="a")["SecretString"] == "one"
        cluster.stop(REGION)
        cluster.config(REGION).write_text(cluster.config(REGION).read_text().replace(f"passphrase = {kept}", "passphrase = credential:passphrase"))
        cluster.start(env={"CREDENTIALS_DIRECTORY": str(tmp_path)})
        assert cluster.client(REGION).get_secret_value(SecretId="a")["SecretString"] == "one"
        assert PASSPHRASE not in cluster.log_path(REGION).read_text()


def test_a_program_that_comes_round(tmp_path):
    with Cluster(regions=(REGION,)) as cluster:
        root = cluster.data / REGION / "root.key"
        program, ready = tmp_path / "root", tmp_path / "ready"
        program.write_text(f"#!/bin/sh\necho $0 whispers >&2\ntest -e {ready} && cat {root}\n")
        program.chmod(0o700)
        configure(cluster, REGION, f"program:{program}")
        cluster.start(wait=False)
        eventually(lambda: "failed" in cluster.log_path(REGION).read_text(), what="a word about it in the log")
        assert cluster.health(REGION)[0] == 503
        ready.touch()
        cluster.wait_ready(REGION)
        cluster.client(REGION).create_secret(Name="a", SecretString="one")
        assert "whispers" not in cluster.log_path(REGION).read_text()


def test_another_regions_root_key_is_not_served_with():
    with Cluster(regions=(REGION,)) as cluster:
        root = cluster.data / REGION / "root.key"
        right = root.read_text()
        cluster.start()
        cluster.client(REGION).create_secret(Name="a", SecretString="one")
        eventually(lambda: "in_force" in status(cluster, REGION), what="the region's note of its root key")
        cluster.stop(REGION)
        root.write_text("22" * 32 + "\n")
        cluster.start(wait=False)
        eventually(lambda: "not the region's root key" in cluster.log_path(REGION).read_text(), what="a word about it in the log")
        assert status(cluster, REGION)["sealed"] and error_of(cluster.client(REGION).list_secrets) == (503, SEALED)
        root.write_text(right)
        cluster.wait_ready(REGION)  # without a restart
        assert cluster.client(REGION).get_secret_value(SecretId="a")["SecretString"] == "one"


SOFTHSM = pathlib.Path("/usr/lib/softhsm/libsofthsm2.so")
PIN = "83-41-07"


@pytest.fixture
def token(tmp_path, monkeypatch):
    """A token of softhsm2; call it for one more key that cannot be read."""
    if not SOFTHSM.exists() or not shutil.which("pkcs11-tool"):
        lacks("softhsm2 and pkcs11-tool")
    (tmp_path / "tokens").mkdir()
    (tmp_path / "softhsm2.conf").write_text(f"directories.tokendir = {tmp_path}/tokens\nlog.level = ERROR\n")
    monkeypatch.setenv("SOFTHSM2_CONF", str(tmp_path / "softhsm2.conf"))
    subprocess.run(["softhsm2-util", "--init-token", "--free", "--label", "of the region", "--pin", PIN, "--so-pin", "00000000"],
                   check=True, timeout=60, stdout=subprocess.DEVNULL)

    def add():
        subprocess.run(["pkcs11-tool", "--module", SOFTHSM, "--token-label", "of the region", "--login", "--pin", PIN, "--keygen",
                        "--key-type", "GENERIC:32", "--label", "root", "--usage-sign", "--sensitive"], check=True, timeout=60,
                       stdout=subprocess.DEVNULL)
    add()
    return add


def test_a_token(token):
    with Cluster(regions=(REGION,)) as cluster:
        configure(cluster, REGION, f"pkcs11:token=of%20the%20region;object=root?module-path={SOFTHSM}")
        cluster.start(wait=False)
        eventually(lambda: cluster.health(REGION)[0] == 503, what="a door that is open")
        assert "PIN is wrong" in key(cluster, REGION, "unseal", text="123456", fails=True)
        key(cluster, REGION, "unseal", text=PIN)
        cluster.wait_ready(REGION)
        client = cluster.client(REGION)
        client.create_secret(Name="a", SecretString="one")
        old = eventually(lambda: status(cluster, REGION).get("in_force"), what="the region's note of its root key")
        token()
        key(cluster, REGION, "unseal", text=PIN)
        key(cluster, REGION, "rotate-root")
        now = eventually(lambda: (lambda s: s if s["behind"] == 0 else None)(status(cluster, REGION)), what="all keys under the new one")
        assert now["in_force"] != old and now["keys"] == 1
        cluster.stop(REGION)
        cluster.start(wait=False)
        eventually(lambda: cluster.health(REGION)[0] == 503, what="a door that is open")
        key(cluster, REGION, "unseal", text=PIN)
        cluster.wait_ready(REGION)
        assert client.get_secret_value(SecretId="a")["SecretString"] == "one"
        assert PIN not in cluster.log_path(REGION).read_text()


# ---- another root key ----

class Load(threading.Thread):
    """Writes and reads without a pause, at all nodes; whatever it was told is written must be read."""

    def __init__(self, cluster):
        super().__init__()
        self.clients = [cluster.client(REGION, via=node, retries={"max_attempts": 8, "mode": "standard"}) for node in cluster.nodes_of()]
        self.ends, self.done, self.wrong = threading.Event(), 0, []

    def run(self):
        while not self.ends.is_set():
            client = self.clients[self.done % len(self.clients)]
            try:
                client.put_secret_value(SecretId="load", SecretString=str(self.done))
                value = client.get_secret_value(SecretId="load")["SecretString"]
                if value != str(self.done):
                    self.wrong.append((self.done, value))
            except botocore.exceptions.ClientError as error:
                self.wrong.append((self.done, str(error)))
            except botocore.exceptions.BotoCoreError:
                pass  # the node was killed
            self.done += 1

    def stop(self):
        self.ends.set()
        self.join()
        return self.wrong


def many_accounts(cluster):
    """Credentials of accounts beside the cluster's own."""
    accounts = [(f"AKIATEST{i:012d}", f"secret-of-{i:030d}", f"{i:012d}") for i in range(ACCOUNTS)]
    with open(cluster.data / "credentials", "a", encoding="utf-8") as credentials:
        credentials.writelines(" ".join(account) + "\n" for account in accounts)
    return accounts


def test_the_region_gets_another_root_key():
    with Cluster(regions=(REGION,), nodes=3) as cluster:
        files = own_files(cluster)
        accounts = many_accounts(cluster)
        cluster.start()
        leader = cluster.wait_leader(REGION)
        client = cluster.client(REGION, via=leader, retries=5)
        for access, secret, account in accounts:
            cluster.client(REGION, via=leader, access_key=access, secret_key=secret).create_secret(Name="own", SecretString=account)
        for name in ("load", "a", "b"):
            client.create_secret(Name=name, SecretString="before")
        token = "11111111-2222-3333-4444-555555555555"
        version = client.put_secret_value(SecretId="a", SecretString="same", ClientRequestToken=token)["VersionId"]
        page = client.list_secrets(MaxResults=1)
        old = status(cluster, leader)["in_force"]

        # Only when every node has it.
        assert "There is no new root key" in key(cluster, leader, "rotate-root", fails=True)
        subprocess.run([cluster.binary(leader), "key", "next", "--file", str(files[leader])], check=True, timeout=60)
        assert "does not have the new root key. Nothing was changed." in key(cluster, leader, "rotate-root", fails=True)
        for path in files.values():
            path.write_text(files[leader].read_text())
        victim = cluster.followers(REGION)[0]
        cluster.kill(victim)
        assert "did not report whether" in key(cluster, leader, "rotate-root", fails=True)
        cluster.start(victim)

        load = Load(cluster)
        load.start()
        key(cluster, cluster.followers(REGION)[0], "rotate-root")  # any node takes it
        cluster.kill(cluster.wait_leader(REGION), signal.SIGKILL)  # in the middle, or nearly
        eventually(lambda: cluster.leader(REGION), what="another leader")
        killed = next(node for node in cluster.nodes_of() if node not in cluster.processes)
        cluster.start(killed)
        for node in cluster.nodes_of():
            now = eventually(lambda node=node: (lambda s: s if s["keys"] == ACCOUNTS + 1 and s["behind"] == 0 and not s["sealed"] else None)(
                status(cluster, node)), what=f"all keys under the new root key on {node}")
            assert now["in_force"] != old and now["lost"] == 0 and len(now["roots"]) == 2
        eventually(lambda: load.done > 30, what="writes while this went on")
        assert load.stop() == []

        # The old one goes, and nothing that came of it is missed.
        for path in files.values():
            path.write_text(path.read_text().splitlines()[1] + "\n")
        for node in cluster.nodes_of():
            assert status(cluster, node)["roots"] == [now["in_force"]]
            cluster.stop(node)
            cluster.start(node)
        for access, secret, account in accounts[::10]:
            own = cluster.client(REGION, access_key=access, secret_key=secret, retries=5)
            assert own.get_secret_value(SecretId="own")["SecretString"] == account
        client = cluster.client(REGION, retries=5)
        assert client.put_secret_value(SecretId="a", SecretString="same", ClientRequestToken=token)["VersionId"] == version
        with pytest.raises(client.exceptions.ResourceExistsException):
            client.put_secret_value(SecretId="a", SecretString="other", ClientRequestToken=token)
        assert client.list_secrets(MaxResults=1, NextToken=page["NextToken"])["SecretList"]

        # And once more, from one that is not the first.
        subprocess.run([cluster.binary(leader), "key", "next", "--file", str(files[leader])], check=True, timeout=60)
        for path in files.values():
            path.write_text(files[leader].read_text())
        key(cluster, leader, "rotate-root")
        eventually(lambda: status(cluster, leader)["behind"] == 0, what="all keys under the third root key")
        assert client.put_secret_value(SecretId="a", SecretString="same", ClientRequestToken=token)["VersionId"] == version


def test_a_backup_from_before_needs_the_old_root_key():
    with Cluster(regions=(REGION,)) as cluster:
        file, = own_files(cluster).values()
        cluster.start()
        cluster.client(REGION).create_secret(Name="kept", SecretString="in the backup")
        cluster.stop(REGION)
        store = cluster.node_data(REGION) / "store"
        shutil.copytree(store, store.with_name("backup"))
        cluster.start(REGION)
        subprocess.run([cluster.binary(REGION), "key", "next", "--file", str(file)], check=True, timeout=60)
        key(cluster, REGION, "rotate-root")
        eventually(lambda: status(cluster, REGION)["behind"] == 0, what="all keys under the new root key")
        old, new = file.read_text().splitlines()
        file.write_text(new + "\n")
        cluster.stop(REGION)

        shutil.rmtree(store)
        store.with_name("backup").rename(store)
        cluster.start(REGION, wait=False)
        eventually(lambda: cluster.health(REGION)[0] == 503 and status(cluster, REGION)["sealed"], what="a node that stays sealed")
        file.write_text(f"{old}\n{new}\n")
        cluster.stop(REGION)
        cluster.start(REGION)
        assert cluster.client(REGION).get_secret_value(SecretId="kept")["SecretString"] == "in the backup"


def rotate_kms_key(cluster, key_id):
    """RotateKeyOnDemand, which the installed botocore does not know; a 503 is tried again, as it would."""
    request = botocore.awsrequest.AWSRequest("POST", cluster.endpoint(REGION) + "/", data=json.dumps({"KeyId": key_id}), headers={
        "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "TrentService.RotateKeyOnDemand"})
    botocore.auth.SigV4Auth(botocore.credentials.Credentials(cluster.access_key, cluster.secret_key), "kms", REGION).add_auth(request)

    def is_done():
        try:
            with urllib.request.urlopen(urllib.request.Request(request.url, request.data.encode(), dict(request.headers)), timeout=30) as answer:
                return json.load(answer)["KeyId"]
        except urllib.error.HTTPError as error:
            if error.code != 503:
                raise
            return None
    eventually(is_done, what="another version of a KMS key")


class Changes(threading.Thread):
    """Changes what is sealed under root keys, without a pause; nothing is refused."""

    def __init__(self, calls):
        super().__init__()
        self.calls, self.ends, self.done, self.wrong = calls, threading.Event(), 0, []

    def run(self):
        while not self.ends.is_set():
            try:
                self.calls[self.done % len(self.calls)]()
            except (botocore.exceptions.ClientError, urllib.error.HTTPError) as error:
                self.wrong.append(str(error))
            self.done += 1

    def stop(self):
        eventually(lambda: self.done > 2 * len(self.calls), what="a few changes")
        self.ends.set()
        self.join()
        return self.wrong


def test_what_clients_have_stays_valid():
    """Access keys, sessions, ciphertexts of all versions of a KMS key, pages in flight and repeated requests: while the root key changes, when the
    former one is gone, and once more with a third."""
    with Cluster(regions=(REGION,)) as cluster:
        file = own_files(cluster)[REGION]
        cluster.start()
        admin, kms, iam = (cluster.client(REGION, retries=8, service=service) for service in ("secretsmanager", "kms", "iam"))
        iam.create_user(UserName="alice")
        iam.put_user_policy(UserName="alice", PolicyName="all", PolicyDocument=json.dumps(
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}))
        access = iam.create_access_key(UserName="alice")["AccessKey"]
        own = {"access_key": access["AccessKeyId"], "secret_key": access["SecretAccessKey"]}
        session = cluster.client(REGION, retries=8, service="sts", **own).get_session_token(DurationSeconds=3600)["Credentials"]
        callers = [cluster.client(REGION, retries=8, **own),
                   cluster.client(REGION, retries=8, access_key=session["AccessKeyId"], secret_key=session["SecretAccessKey"],
                                  session_token=session["SessionToken"])]

        used, disabled = (kms.create_key()["KeyMetadata"]["KeyId"] for _ in range(2))
        texts = {b"first": kms.encrypt(KeyId=used, Plaintext=b"first")["CiphertextBlob"]}
        rotate_kms_key(cluster, used)
        texts[b"second"] = kms.encrypt(KeyId=used, Plaintext=b"second")["CiphertextBlob"]
        asleep = kms.encrypt(KeyId=disabled, Plaintext=b"asleep")["CiphertextBlob"]
        kms.disable_key(KeyId=disabled)
        token = "11111111-2222-3333-4444-555555555555"
        version = admin.create_secret(Name="a", SecretString="one", KmsKeyId=used, ClientRequestToken=token)["VersionId"]
        admin.create_secret(Name="b", SecretString="two")
        page = admin.list_secrets(MaxResults=1)["NextToken"]

        def all_is_valid():
            for caller in callers:
                assert caller.get_secret_value(SecretId="a")["SecretString"] == "one"
            for text, blob in texts.items():
                assert kms.decrypt(CiphertextBlob=blob)["Plaintext"] == text
            assert len(admin.list_secrets(MaxResults=1, NextToken=page)["SecretList"]) == 1
            assert admin.put_secret_value(SecretId="a", SecretString="one", ClientRequestToken=token)["VersionId"] == version

        all_is_valid()
        in_force = eventually(lambda: status(cluster, REGION).get("in_force"), what="the region's note of its root key")
        for _ in range(2):
            subprocess.run([cluster.binary(REGION), "key", "next", "--file", str(file)], check=True, timeout=60)
            changes = Changes([lambda: kms.update_key_description(KeyId=used, Description="changed"), kms.create_key,
                               lambda: rotate_kms_key(cluster, kms.create_key()["KeyMetadata"]["KeyId"]),
                               lambda: iam.update_access_key(UserName="alice", AccessKeyId=access["AccessKeyId"], Status="Active")])
            changes.start()
            key(cluster, REGION, "rotate-root")
            all_is_valid()
            eventually(lambda: status(cluster, REGION)["behind"] == 0, what="everything under the new root key")
            assert changes.stop() == []
            now = status(cluster, REGION)
            assert now["in_force"] != in_force and (now["behind"], now["lost"]) == (0, 0)  # and nothing has come under the former one
            in_force = now["in_force"]
            all_is_valid()
            file.write_text(file.read_text().splitlines()[1] + "\n")
            assert status(cluster, REGION)["roots"] == [in_force]
            cluster.stop(REGION)
            cluster.start()
            all_is_valid()
        kms.enable_key(KeyId=disabled)
        assert kms.decrypt(CiphertextBlob=asleep)["Plaintext"] == b"asleep"


# ---- memory ----

def derived(root, label):
    """HKDF-SHA-256 without salt."""
    prk = hmac.digest(b"\0" * 32, root, "sha256")
    return hmac.digest(prk, label.encode() + b"\1", "sha256")


def memory_of(pid, locked):
    """The pages of a process that are locked and left out of core dumps, or what a core dump would hold."""
    can_lock = "libasan" not in pathlib.Path(f"/proc/{pid}/maps").read_text()  # under that sanitizer mlock does nothing
    ranges, here = [], None
    for line in pathlib.Path(f"/proc/{pid}/smaps").read_text().splitlines():
        head = re.match(r"([0-9a-f]+)-([0-9a-f]+) (r?)", line)
        if head:
            here = (int(head[1], 16), int(head[2], 16)) if head[3] and "[v" not in line else None
        elif line.startswith("VmFlags:") and here and here[1] - here[0] < 8 << 30:
            flags = line.split()[1:]
            if ("dd" in flags) == locked and (not locked or not can_lock or "lo" in flags):
                ranges.append(here)
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for start, end in ranges:
            for at in range(start, end, 1 << 24):
                try:
                    memory.seek(at)
                    yield memory.read(min((1 << 24) + 512, end - at))
                except (OSError, ValueError, OverflowError):
                    continue


def found_in(pieces, needles):
    return {name for piece in pieces for name, needle in needles.items() if needle in piece}


def test_no_copy_of_a_key_is_left_anywhere():
    """A process that leaves no core files could still be dumped by root: the pages of keys say that they are not to be, and there is no copy
    on stacks, in the heap, or in buffers that the typed key came through."""
    if os.geteuid() != 0:
        lacks("root's rights, to read the memory of a process that is not dumpable")
    with Cluster(regions=(REGION,)) as cluster:
        text = (cluster.data / REGION / "root.key").read_text().strip()
        root = bytes.fromhex(text)
        cluster.start()
        client = cluster.client(REGION)
        client.create_secret(Name="a", SecretString="one")
        key(cluster, REGION, "seal")
        key(cluster, REGION, "unseal", text=text)
        cluster.wait_ready(REGION)
        client.put_secret_value(SecretId="a", SecretString="two")
        client.list_secrets(MaxResults=1)
        needles = {"text": text.encode(), "raw": root,
                   **{label: derived(root, label) for label in ("redoubt wrap kms keys", "redoubt value digest", "redoubt tokens",
                                                               "redoubt own secrets", "redoubt wrap origin")}}
        pid = cluster.processes[REGION].pid
        assert found_in(memory_of(pid, True), needles) == set(needles) - {"text"}
        assert not found_in(memory_of(pid, False), needles)
        assert pathlib.Path(f"/proc/{pid}/limits").read_text().count("Max core file size        0                    0") == 1
