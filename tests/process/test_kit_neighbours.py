"""The test double in an existing suite: beside another emulator, with made-up keys, and with files that outlive a reset."""
import base64
import datetime
import os
import socket
import subprocess
import threading
import urllib.error
import urllib.request

import pytest
from botocore.exceptions import ClientError

from cluster import BINARY
from programs import find_installed
from pytest_redoubt import Redoubt
from test_kit_python import ROOT

US, EU = "us-east-1", "eu-west-1"
CIPHERTEXT = ("AQEAAAAkZjRiODI1MTQtZGFhNS00NTFiLWJhNTEtNWE4ZjQ2ODc2MWYztp3IrZ2xxAGD9If4D6cq1QREWn33tf4LJLHTRJK9g8BvEbjUejcBlW/5OK+oPKbs")
SUITE = '''
import os, urllib.request
import boto3, moto, pytest

@pytest.mark.parametrize("turn", range(2))
@moto.mock_aws
def test_both(redoubt, turn):
    s3, sqs, ssm, secrets = (boto3.client(name) for name in ("s3", "sqs", "ssm", "secretsmanager"))
    assert s3.list_buckets()["Buckets"] == secrets.list_secrets()["SecretList"] == []
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="large", Body=(large := os.urandom(9 * 2**20)))
    assert urllib.request.urlopen(s3.generate_presigned_url("get_object", {"Bucket": "files", "Key": "large"})).read() == large
    queue = sqs.create_queue(QueueName="jobs")["QueueUrl"]
    sqs.send_message(QueueUrl=queue, MessageBody="m")
    assert sqs.receive_message(QueueUrl=queue)["Messages"][0]["Body"] == "m"
    ssm.put_parameter(Name="/plain", Value="p", Type="String")
    secrets.create_secret(Name="db", SecretString="s")
    names = ("/plain", "/aws/reference/secretsmanager/db")
    assert [ssm.get_parameter(Name=name, WithDecryption=True)["Parameter"]["Value"] for name in names] == ["p", "s"]
    assert len(redoubt.requests("CreateSecret")) == 1
'''
GLOBAL_SUITE = '''
import os
import boto3, pytest

secrets = boto3.client("secretsmanager", endpoint_url=os.environ["AWS_ENDPOINT_URL"], aws_access_key_id="a", aws_secret_access_key="b")
secrets.create_secret(Name="db", SecretString="s")

def test_the_fixture_has_an_instance_of_its_own(redoubt):
    assert boto3.client("secretsmanager").list_secrets()["SecretList"] == []

def test_nothing_is_reset():
    assert boto3.client("secretsmanager").get_secret_value(SecretId="db")["SecretString"] == "s"
    with pytest.raises(Exception, match="not 'us-east-2'.*--regions"):
        boto3.client("secretsmanager", "us-east-2").list_secrets()
'''


@pytest.mark.parametrize("suite, is_global, is_unused", [(SUITE, "no", False), (GLOBAL_SUITE, "yes", False),
                                                         ("def test_a(): pass\ndef test_b(): pass", "yes", True)],
                         ids=["fixture", "global", "unused"])
def test_a_suite_beside_moto(tmp_path, suite, is_global, is_unused):
    (tmp_path / "test_suite.py").write_text(suite)
    env = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT / "python"), "REDOUBT_BINARY": BINARY, "AWS_EC2_METADATA_DISABLED": "true"}
    done = subprocess.run([find_installed("bin/python", "moto", "pytest"), "-Bm", "pytest", "-q", "-p", "pytest_redoubt.plugin",
                           "--redoubt-moto=yes", f"--redoubt-global={is_global}"],
                          cwd=tmp_path, env=env, capture_output=True, text=True, timeout=300)
    assert "2 passed" in done.stdout, done.stdout[-5000:] + done.stderr
    assert ("No request has reached Redoubt" in done.stderr) == is_unused


def test_an_emulator_that_streams_or_is_gone():
    def answer():
        with server.accept()[0] as connection:
            connection.recv(65536)
            connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n")

    server = socket.create_server(("127.0.0.1", 0))
    options = ["--other-services", f"http://localhost:{server.getsockname()[1]}"]
    with server, Redoubt.launch(program=BINARY, regions=[US], options=options) as instance:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        threading.Thread(target=answer, daemon=True).start()
        assert opener.open(f"{instance.endpoint}/readyz", timeout=30).status == 200
        instance.kill(US)
        assert opener.open(f"{instance.endpoint}/bucket/key", timeout=30).read() == b"abc"
        server.close()
        with pytest.raises(urllib.error.HTTPError, match="502"):
            opener.open(f"{instance.endpoint}/bucket/key", timeout=30)


def caller(instance, key, secret="testing", token=None):
    client = instance.client(service="sts", credentials={"AccessKeyId": key, "SecretAccessKey": secret, "SessionToken": token})
    try:
        return client.get_caller_identity()["Arn"].rpartition(":")[2]
    except ClientError as error:
        return error.response["Error"]["Message"]


def test_any_key(redoubt):
    assert "--any-key" in caller(redoubt, "testing")
    with Redoubt.launch(program=BINARY, regions=[US], options=["--any-key"]) as instance:
        assert [caller(instance, key, token="testing") for key in ("testing", "test", "AKIAIOSFODNN7EXAMPLE")] == ["root"] * 3
        iam = instance.client(service="iam")
        iam.create_user(UserName="ann")
        key = iam.create_access_key(UserName="ann")["AccessKey"]
        assert caller(instance, key["AccessKeyId"], key["SecretAccessKey"]) == "user/ann" and "signature" in caller(instance, key["AccessKeyId"])
        iam.delete_access_key(UserName="ann", AccessKeyId=key["AccessKeyId"])
        assert "invalid" in caller(instance, key["AccessKeyId"], key["SecretAccessKey"])
    for words, complaint in ((["dev", "--any-key"], "needs --test"), (["server", "--any-key"], "any-key")):
        done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60)
        assert done.returncode == 2 and complaint in done.stderr


def test_a_ciphertext_under_a_seeded_key_outlives_the_instance(tmp_path):
    """An instance has encrypted this text, as a user's would encrypt a file for the repository."""
    (tmp_path / "seed.yaml").write_text("secrets: {s: {value: v, kms_key: alias/sops}}")
    with Redoubt.launch(program=BINARY, regions=[US, EU], seed=tmp_path / "seed.yaml") as instance:
        kms = instance.client(service="kms")
        for _ in range(2):
            answer = kms.decrypt(CiphertextBlob=base64.b64decode(CIPHERTEXT))
            assert (answer["Plaintext"], answer["KeyId"]) == (b"kept", kms.describe_key(KeyId="alias/sops")["KeyMetadata"]["Arn"])
            instance.reset()


def test_the_last_use_of_a_key_is_known_after_an_advance(redoubt):
    for _ in range(3):
        redoubt.reset()
        iam = redoubt.client(service="iam")
        iam.create_user(UserName="ann")
        key = iam.create_access_key(UserName="ann")["AccessKey"]["AccessKeyId"]
        redoubt.advance("30d")
        for region in redoubt.regions:
            assert redoubt.client(region, "iam").get_access_key_last_used(AccessKeyId=key)["AccessKeyLastUsed"]["ServiceName"] == "N/A"


def test_the_clock_waits_until_the_primary_key_knows_of_a_deleted_replica(redoubt):
    us, eu = redoubt.client(US, "kms"), redoubt.client(EU, "kms")
    key = us.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    us.replicate_key(KeyId=key, ReplicaRegion=EU)
    redoubt.wait()
    eu.schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
    assert us.schedule_key_deletion(KeyId=key, PendingWindowInDays=7)["KeyState"] == "PendingReplicaDeletion"
    assert redoubt.advance(datetime.timedelta(days=8))["keys_deleted"] == 1
    described = us.describe_key(KeyId=key)["KeyMetadata"]
    assert (described["KeyState"], described["MultiRegionConfiguration"]["ReplicaKeys"]) == ("PendingDeletion", [])
