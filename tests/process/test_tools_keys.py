"""Vault, the AWS Encryption SDK, sops and OpenTofu with a multi-Region KMS key. The first three decrypt while the key's first region is dead."""
import json
import sys

import boto3
import pytest

from cluster import REGIONS
from machine import lacks
from programs import find_program, find_python_packages
from test_tools_tofu import EMPTY, Tofu
from tools import HERE, Place
from vault_server import Vault

EAST, WEST = REGIONS[:2]


@pytest.fixture(scope="module")
def tools():
    """All tools are fetched before the first test leaves the network."""
    try:
        return {"vault": find_program("vault", "vault"), "sops": find_program("sops", "go-sops"),
                "tofu": find_program("tofu", "opentofu", "terraform-provider-aws"),
                "sdk": find_python_packages("aws_encryption_sdk", "aws-encryption-sdk==4.0.7", "aws-cryptographic-material-providers==1.11.3")}
    except LookupError as error:
        return lacks(f"the tools for multi-Region keys: {error}")


@pytest.fixture
def place(tools):
    with Place() as running:
        yield running


def kms_client(place, region):
    env = place.env()
    return boto3.client("kms", region_name=region, endpoint_url=place.endpoint(region), aws_access_key_id=env["AWS_ACCESS_KEY_ID"],
                        aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])


def endpoints(place, region):
    return {name: place.endpoint(region) for name in place.env() if name.startswith("AWS_ENDPOINT_URL")}


@pytest.fixture
def arns(place):
    kms = kms_client(place, EAST)
    primary = kms.create_key(MultiRegion=True)["KeyMetadata"]["Arn"]
    return {EAST: primary, WEST: kms.replicate_key(KeyId=primary, ReplicaRegion=WEST)["ReplicaKeyMetadata"]["Arn"]}


def test_vault_unseals_in_another_region(place, arns):
    def seal(region):
        return {"awskms": {"region": region, "kms_key_id": arns[region], "endpoint": place.endpoint(region)}}

    keys = {name: place.env()[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
    with Vault(seal(EAST), AWS_EC2_METADATA_DISABLED="true", **keys) as vault:
        vault.enable("kept", version=1)
        vault.write("kept/a", {"b": "c"})
        vault.process.terminate()
        vault.process.wait(timeout=60)
        place.fault("kill", EAST)
        config = vault.folder / "vault.json"
        config.write_text(json.dumps({**json.loads(config.read_text()), "seal": seal(WEST)}))
        vault.start()
        vault.unseal()  # this only waits, because the key service unseals
        assert vault.read("kept/a") == {"b": "c"}


def test_encryption_sdk(tools, place, arns):
    def run(verb, region):
        return place.run(sys.executable, HERE / "encryption_sdk.py", verb, arns[region], "message", PYTHONPATH=str(tools["sdk"]),
                         **endpoints(place, region))

    (place.home / "message").write_text("the plaintext")
    run("encrypt", EAST)
    assert b"the plaintext" not in (place.home / "message").read_bytes()
    place.fault("kill", EAST)
    assert run("decrypt", WEST).splitlines()[-1] == run("discover", WEST).splitlines()[-1] == "the plaintext"


def test_sops(tools, place, arns):
    file = place.home / "secrets.yaml"
    file.write_text("password: hunter2\n")
    place.run(tools["sops"], "encrypt", "--in-place", "--kms", arns[EAST], file)
    assert "hunter2" not in file.read_text()
    place.fault("kill", EAST)
    file.write_text(file.read_text().replace(arns[EAST], arns[WEST]))
    assert place.run(tools["sops"], "decrypt", file, **endpoints(place, WEST)) == "password: hunter2\n"


def test_tofu_replica_key(tools, place):
    tofu = Tofu(tools["tofu"], place, "", "tofu_keys")
    tofu.run("apply", "-auto-approve")
    replica = tofu.outputs()["replica"]
    assert replica["enabled"] and replica["arn"] == replica["primary_key_arn"].replace(EAST, WEST)
    tofu.run("plan", "-detailed-exitcode", status=EMPTY)
    tofu.run("apply", "-auto-approve", TF_VAR_changed="true")
    tofu.run("plan", "-detailed-exitcode", status=EMPTY, TF_VAR_changed="true")
    tofu.run("destroy", "-auto-approve", TF_VAR_changed="true")
    states = [kms_client(place, region).describe_key(KeyId=replica["key_id"])["KeyMetadata"]["KeyState"] for region in (EAST, WEST)]
    assert states == ["PendingReplicaDeletion", "PendingDeletion"]
