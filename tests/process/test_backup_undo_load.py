"""`redoubt backup undo` with real processes under load, in a deployment that is made as docs/production.md says."""
import concurrent.futures
import json
import re
import threading
import time

import pytest

from backups import now
from cluster import eventually
from enrolment import Host
from key_boundaries import allow, deny, policy
from manual import Machines, sections
from test_replacement import attempt, deploy, wait_safe
from test_setup import client, some_machines  # noqa: F401
from timing import within
from undoing import READ, delete_user, new_key, new_user, read


def in_parallel(call, items):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return list(pool.map(call, items))


class Load:
    """Writes and reads secrets that the mistake does not touch."""

    def __init__(self, secrets):
        self.secrets, self.is_over, self.written, self.errors = secrets, threading.Event(), {}, []
        self.threads = [threading.Thread(target=self.run, args=(f"load/{i}",)) for i in range(2)]

    def run(self, name):
        try:
            self.secrets.create_secret(Name=name, SecretString="0")
            while not self.is_over.wait(0.005):
                value = str(int(self.written.get(name, 0)) + 1)
                self.secrets.put_secret_value(SecretId=name, SecretString=value)
                self.written[name] = value
                assert read(self.secrets, name) == value
        except Exception as error:
            self.errors.append(error)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()


def backed_up(*sites):
    """Returns a time at which the sites have all changes so far, once their backups reach that time."""
    time.sleep(1)
    at = now()
    time.sleep(0.1)
    for site in sites:
        eventually(lambda: json.loads(site.run("backup", "status", "--json").stdout).get("log_lag_ms", 1e9) < 1000, 60, 0.2)
    time.sleep(1.2)
    return at


@pytest.fixture(name="sites")
def two_sites_and_a_witness(machines):
    east, west, third = machines[:3]
    deploy(east, west, third, is_witness=True)
    share = east.folder.with_name("share")
    share.mkdir()
    east.run("config", "set", f"backup.target={share}")
    for site in (east, west):
        eventually(lambda: "fully backed up" in attempt(site, "backup", "status").stdout, every=0.3)
    return east, west, third


def with_key(site, key, service="secretsmanager", host=None):
    return client(site.admin() | {"AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}, host=host, service=service)


def test_one_command_brings_everything_back(sites, tmp_path):
    east, west, _ = sites
    iam, kms, secrets = (client(east.admin(), service=service) for service in ("iam", "kms", "secretsmanager"))
    pay = kms.create_key()["KeyMetadata"]["KeyId"]
    names = [f"app/{i}" for i in range(500)]
    in_parallel(lambda name: secrets.create_secret(Name=name, SecretString=name, KmsKeyId=pay), names)
    keys = [new_user(iam, f"user{i}") for i in range(20)]
    leaked, hosts = new_key(iam, "user0"), []
    for i in range(3):
        line = east.run("machine", "invite", f"web{i}", "--role", f"web{i}", "--secret", "app/1*").stdout
        iam.put_role_policy(RoleName=f"web{i}", PolicyName="key", PolicyDocument=policy(allow("kms:Decrypt")))
        hosts.append(Host(tmp_path / f"web{i}").enrol(re.search(r"redoubt-machine1-[\w-]+", line)[0]))

    with Load(secrets) as load:
        at = backed_up(west)
        west.run("access-key", "deactivate", leaked[0])
        for i in range(3):
            east.run("machine", "revoke", f"web{i}")
            for inline in iam.list_role_policies(RoleName=f"web{i}")["PolicyNames"]:
                iam.delete_role_policy(RoleName=f"web{i}", PolicyName=inline)
            iam.delete_role(RoleName=f"web{i}")
        for user in iam.list_users()["Users"]:
            delete_user(iam, user["UserName"]) if user["UserName"] != "admin" else None
        in_parallel(lambda name: secrets.put_secret_value(SecretId=name, SecretString="wrong"), names)
        kms.put_key_policy(KeyId=pay, PolicyName="default", Policy=policy(deny("kms:*", Principal="*")), BypassPolicyLockoutSafetyCheck=True)
        later = new_user(iam, "later")
        secrets.create_secret(Name="app/later", SecretString="later")
        assert hosts[0].refusal("machine", "renew") and read(secrets, names[0]) == "AccessDeniedException"

        began = time.monotonic()
        with within(10, "the undo"):
            done = west.run("backup", "undo", "identities", "machines", "keys", "secret/app/*", "--at", at, "--yes")
        print(f"The undo took {time.monotonic() - began:.1f} s: {done.stdout.splitlines()[-3]}")
    assert not load.errors and all(read(secrets, name) == value for name, value in load.written.items()) and len(load.written) == 2

    for site in (east, west):
        reader = with_key(east, keys[0], host=site.host)
        eventually(lambda: in_parallel(lambda name: read(reader, name), names) == names)
        assert {read(with_key(east, key, host=site.host), "app/later") for key in (*keys, later)} == {"later"}
        assert read(with_key(east, leaked, host=site.host), names[0]) == "UnrecognizedClientException"
    for host in hosts:
        host.run("machine", "renew")
        assert host.run("secret", "get", "app/1") == "app/1"
    wait_safe(west)
    assert not any(key[1] in site.log.read_text() + done.stdout for key in keys for site in sites)


@pytest.mark.slow
def test_three_thousand_users_return(sites):
    """They have more access keys than the regions keep records of, so only the backed-up log remembers the leak."""
    east, west, _ = sites
    iam, secrets = client(east.admin(), service="iam"), client(east.admin())
    arn = iam.create_policy(PolicyName="read", PolicyDocument=READ)["Policy"]["Arn"]

    def create(name):
        iam.create_user(UserName=name)
        iam.attach_user_policy(UserName=name, PolicyArn=arn)
        return new_key(iam, name), new_key(iam, name)

    def delete(name):
        for key in keys[name]:
            iam.delete_access_key(UserName=name, AccessKeyId=key[0])
        iam.detach_user_policy(UserName=name, PolicyArn=arn)
        iam.delete_user(UserName=name)
    names = [f"user{i}" for i in range(3000)]
    keys = dict(zip(names, in_parallel(create, names)))
    at = backed_up(west)
    leaked = keys[names[0]][1]
    east.run("access-key", "deactivate", leaked[0])
    time.sleep(1)
    in_parallel(delete, names)
    iam.delete_policy(PolicyArn=arn)

    with Load(secrets) as load:
        began = time.monotonic()
        with within(30, "the undo"):
            report = json.loads(west.run("backup", "undo", "identities", "--at", at, "--yes", "--json").stdout)
        print(f"The undo of {len(report['changes'])} changes took {time.monotonic() - began:.1f} s")
    assert not load.errors and [row["name"] for row in report["changes"] if row["outcome"] != "recreated"] == [leaked[0]]
    assert iam.get_policy(PolicyArn=arn)["Policy"]["AttachmentCount"] == len(names)
    for site in (east, west):
        for name in (names[0], names[1500], names[-1]):
            eventually(lambda: read(with_key(east, keys[name][0], host=site.host), "app/db") == "first", every=0.2)
        assert read(with_key(east, leaked, host=site.host), "app/db") == "UnrecognizedClientException"
    wait_safe(west)


def test_the_whole_deployment_goes_back(sites, tmp_path):
    """docs/disasters.md has each step once, for the machine east1. The test types it on every machine that the step names."""
    east, west, third = sites
    iam, secrets = client(east.admin(), service="iam"), client(east.admin())
    key, at = new_user(iam, "mistaken"), backed_up(east, west)
    delete_user(iam, "mistaken")
    secrets.put_secret_value(SecretId="app/db", SecretString="wrong")
    backed_up(east, west)
    for site in sites:
        site.stop()
    stop, restore, witness = sections("disasters.md")["Take the whole deployment back"].split("\n**")[1:]
    with Machines(tmp_path, {"east1": east.folder, "west1": west.folder, "witness": third.folder}) as machines:
        machines.spellings.append(("2026-12-23 14:05", at))
        machines.start(*machines.folders)
        machines.follow(*(stop.replace("east1", name) for name in machines.folders), restore, restore.replace("east1", "west1"))
        eventually(lambda: "The account takes no writes." in attempt(west, "status").stdout, every=0.5)
        machines.follow(witness)
        wait_safe(west)
        assert [read(with_key(east, key, host=site.host), "app/db") for site in (east, west)] == ["first"] * 2
        secrets.put_secret_value(SecretId="app/db", SecretString="second")
