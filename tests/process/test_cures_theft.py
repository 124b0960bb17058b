"""The cures of `redoubt status` after the theft of a node. test_stolen.py checks that they lock the thief out."""
import re
import subprocess

import pytest

import groups
from cluster import BINARY, Cluster, eventually
from cure_tests import cure, findings, reload, restart, run
from enrolment import Host, invite
from functions import Functions, Template
from groups import EAST, WEST
from releases import release_binary
from settings import edit
from theft import interrupt_rekey, wait_for_records

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
STEPS = ["root_key_exposed", "credentials_exposed", "access_keys_exposed", "secrets_exposed"]


def leak(cluster):
    wait_for_records(cluster)
    assert run(cluster, EAST, ["rekey", "leaked"]).returncode == 0
    cure(cluster, "certificate_files_stale", leaves=[*STEPS, "machines_exposed"])


def test_the_command_is_interrupted():
    with Cluster([EAST, WEST]) as cluster:
        interrupt_rekey(cluster.start())
        cure(cluster, "rekey_unfinished", leaves=[*STEPS, "certificate_files_stale"])


@pytest.mark.parametrize("wants_new_values", [True, False])
def test_the_steps_in_their_order(wants_new_values):
    def remove_credentials(node):
        edit(cluster.config(node), api={"credentials": None, "administrators": "123456789012"})
        reload(cluster, node)

    def add_root_key(node):
        subprocess.run([BINARY, "key", "next", "--file", cluster.data / EAST / "root.key"], check=True)

    def sign_as(user):
        made = groups.command(cluster, EAST, "access-key", "create", "--user", user)
        return cluster.client(EAST, retries=3, access_key=made["AccessKeyId"], secret_key=made["SecretAccessKey"])
    with Cluster([EAST]) as cluster, Functions() as functions:
        edit(cluster.config(EAST), rotation={"lambda_endpoint": functions.url})
        groups.command(cluster.start(), EAST, "user", "create", "ann", "--policy", "AdministratorAccess")
        client = sign_as("ann")
        for name in ("by/hand", "rotates"):
            client.create_secret(Name=name, SecretString="first")
        functions["rotate"] = Template(client)
        client.rotate_secret(SecretId="rotates", RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 30})
        stolen = eventually(lambda: (value := client.get_secret_value(SecretId="rotates")["SecretString"]) != "first" and value)
        leak(cluster)
        cure(cluster, "root_key_exposed", add_root_key=add_root_key, leaves=STEPS[1:])
        cure(cluster, "credentials_exposed", replace_credentials=remove_credentials, leaves=STEPS[2:])
        cure(cluster, "access_keys_exposed", blanks={"KEY_ID": re.compile(r"AKIA\w+")}, leaves=STEPS[3:])
        functions["rotate"] = Template(client := sign_as("ann"))
        groups.command(cluster, EAST, "rekey", "secrets")
        eventually(lambda: client.get_secret_value(SecretId="rotates")["SecretString"] != stolen, 60)
        acts = {"replace_values": lambda node: client.put_secret_value(SecretId="by/hand", SecretString="second")} if wants_new_values else {}
        cure(cluster, "secrets_exposed", yes=wants_new_values, **acts)


def test_only_values_can_be_accepted():
    def kinds():
        return [finding["kind"] for finding in findings(cluster, EAST, ["problems"])]
    with Cluster([EAST]) as cluster:
        cluster.start().client(EAST, retries=3).create_secret(Name="app/db", SecretString="first")
        groups.command(cluster, EAST, "user", "create", "ann", "--policy", "AdministratorAccess")
        groups.command(cluster, EAST, "access-key", "create", "--user", "ann")
        leak(cluster)
        groups.command(cluster, EAST, "rekey", "secrets", "--force")
        for options, left in (((), STEPS[:-1]), (("--undo",), STEPS)):
            groups.command(cluster, EAST, "rekey", "accept", *options)
            eventually(lambda left=left: kinds() == left, 60, 1)
            assert "app/db" in run(cluster, EAST, ["rekey", "list"]).stdout


def test_a_machine_of_a_former_release(tmp_path):
    """Its certificate is not on record, so the thief's certificates cannot be told from it."""
    with Cluster([EAST]) as cluster:
        cluster.binaries[EAST] = release_binary("0.3.0")
        cluster.start().client(EAST, retries=3).create_secret(Name="app/db", SecretString="first")
        host = Host(tmp_path).enrol(invite(cluster.environment() | {"AWS_ENDPOINT_URL": cluster.endpoint(EAST)}, "web1", "--secret", "app/db"))
        del cluster.binaries[EAST]
        restart(cluster, EAST)
        assert "node raise-level" in groups.run(cluster, EAST, "rekey", "leaked").stderr
        groups.command(cluster, EAST, "node", "raise-level")
        leak(cluster)
        assert host.run("secret", "get", "app/db") == "first"
        cure(cluster, "machines_exposed", blanks={"NAME": re.compile(r"web\d")}, leaves=STEPS)


def test_a_shared_key_waits_for_another_region():
    with Cluster([EAST, WEST]) as cluster:
        kms = cluster.start().client(EAST, service="kms", retries=3)
        kms.replicate_key(KeyId=kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"], ReplicaRegion=WEST)
        cluster.wait_idle()
        interrupt_rekey(cluster)
        cluster.kill(WEST)
        cure(cluster, "kms_keys_exposed", wait=lambda node: cluster.start(WEST), leaves=[*STEPS, "rekey_unfinished"])
