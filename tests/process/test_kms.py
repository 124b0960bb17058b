"""KMS on the same port, as its clients use it: boto3, the AWS CLI, and the calls that Terraform's aws_kms_key and aws_kms_alias make; secrets
under keys that are disabled, rotated and destroyed; keys of another region."""
import base64
import json
import subprocess
import uuid

import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, eventually, statuses, wait_in_sync
from test_canary import assert_no_trace_in_memory, assert_no_trace_on_disk, forms

EAST, WEST = "us-east-1", "us-west-2"
DECRYPTION = ("DecryptionFailure", "Secrets Manager can't decrypt the protected secret text using the provided KMS key.")


def kms_client(cluster, region=EAST, via=None):
    return cluster.client(region, via, service="kms")


def error_of(call, **arguments):
    """(code, message) of a refused call."""
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    return raised.value.response["Error"]["Code"], raised.value.response["Error"]["Message"]


def arn(key_id, region=EAST):
    return f"arn:aws:kms:{region}:{ACCOUNT}:key/{key_id}"


def aws(cluster, *arguments):
    done = subprocess.run(["/usr/bin/aws", "--endpoint-url", cluster.endpoint(EAST), "--region", EAST, "--output", "json", "kms", *arguments],
                          env=cluster.environment(), capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout) if done.stdout.strip() else None


def test_messages(running):
    kms = kms_client(running)
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    context = {"purpose": "test", "größe": "ü"}
    sealed = kms.encrypt(KeyId=key, Plaintext=b"\0secret", EncryptionContext=context)
    assert sealed["KeyId"] == arn(key)
    opened = kms.decrypt(CiphertextBlob=sealed["CiphertextBlob"], EncryptionContext=dict(reversed(context.items())))
    assert (opened["Plaintext"], opened["KeyId"]) == (b"\0secret", arn(key))
    assert error_of(kms.decrypt, CiphertextBlob=sealed["CiphertextBlob"]) == ("InvalidCiphertextException", "")
    made = kms.generate_data_key(KeyId=key, KeySpec="AES_256")
    assert kms.decrypt(CiphertextBlob=made["CiphertextBlob"])["Plaintext"] == made["Plaintext"]
    largest = bytes(4096)
    assert kms.decrypt(CiphertextBlob=kms.encrypt(KeyId=key, Plaintext=largest)["CiphertextBlob"])["Plaintext"] == largest
    assert error_of(kms.encrypt, KeyId=key, Plaintext=largest + b"x") == (
        "ValidationException", "1 validation error detected: Value at 'plaintext' failed to satisfy constraint: Member must have length less "
        "than or equal to 4096")


def test_errors_have_their_shape(running):
    """As botocore's classes want it: the name in __type, the sentence under `message`."""
    kms = kms_client(running)
    with pytest.raises(kms.exceptions.NotFoundException) as raised:
        kms.describe_key(KeyId="fake")
    assert raised.value.response["message"] == "Invalid keyId 'fake'"
    assert error_of(kms.describe_key, KeyId=arn("11111111-2222-4333-8444-555555555555", WEST)) == (
        "NotFoundException", f"Invalid arn {WEST}")


def test_the_lockout_check_evaluates_conditions(running):
    def only_for(principal):
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "kms:*", "Resource": "*",
                                                                   "Condition": {"ArnEquals": {"aws:PrincipalArn": principal}}}]})
    kms, root = kms_client(running), f"arn:aws:iam::{ACCOUNT}:root"
    key = kms.create_key(Policy=only_for(root))["KeyMetadata"]["KeyId"]
    kms.put_key_policy(KeyId=key, PolicyName="default", Policy=only_for(root))
    code, message = error_of(kms.put_key_policy, KeyId=key, PolicyName="default", Policy=only_for(f"arn:aws:iam::{ACCOUNT}:role/other"))
    assert code == "MalformedPolicyDocumentException" and "in the future" in message


def test_aws_cli(running, tmp_path):
    key = aws(running, "create-key", "--description", "by hand", "--tags", "TagKey=team,TagValue=blue")["KeyMetadata"]["KeyId"]
    aws(running, "create-alias", "--alias-name", "alias/cli", "--target-key-id", key)
    (tmp_path / "plain").write_bytes(b"value")
    sealed = aws(running, "encrypt", "--key-id", "alias/cli", "--plaintext", f"fileb://{tmp_path}/plain")["CiphertextBlob"]
    (tmp_path / "sealed").write_bytes(base64.b64decode(sealed))
    opened = aws(running, "decrypt", "--ciphertext-blob", f"fileb://{tmp_path}/sealed")
    assert base64.b64decode(opened["Plaintext"]) == b"value"
    assert key in {row["KeyId"] for row in aws(running, "list-keys")["Keys"]}
    assert aws(running, "list-resource-tags", "--key-id", key)["Tags"] == [{"TagKey": "team", "TagValue": "blue"}]


def test_what_terraform_does(running):
    """aws_kms_key and aws_kms_alias, from creation to destruction: the provider waits until it reads what it wrote."""
    kms = kms_client(running)
    policy = json.dumps({"Version": "2012-10-17", "Id": "key-default-1", "Statement": [
        {"Sid": "Enable IAM User Permissions", "Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "kms:*",
         "Resource": "*"}]})
    key = kms.create_key(BypassPolicyLockoutSafetyCheck=False, CustomerMasterKeySpec="SYMMETRIC_DEFAULT", KeyUsage="ENCRYPT_DECRYPT",
                         Description="tf", MultiRegion=False, Policy=policy, Tags=[{"TagKey": "a", "TagValue": "b"}])["KeyMetadata"]["KeyId"]
    kms.enable_key_rotation(KeyId=key)
    found = kms.describe_key(KeyId=key)["KeyMetadata"]
    assert (found["KeyState"], found["Description"], found["MultiRegion"], found["KeyManager"]) == ("Enabled", "tf", False, "CUSTOMER")
    assert json.loads(kms.get_key_policy(KeyId=key, PolicyName="default")["Policy"]) == json.loads(policy)
    answers = []  # Debian's model lacks the member KeyId
    kms.meta.events.register("after-call.kms.GetKeyRotationStatus", lambda http_response, **_: answers.append(json.loads(http_response.content)))
    assert kms.get_key_rotation_status(KeyId=key)["KeyRotationEnabled"] is True and answers[0]["KeyId"] == found["Arn"]
    assert kms.list_resource_tags(KeyId=key)["Tags"] == [{"TagKey": "a", "TagValue": "b"}]
    kms.create_alias(AliasName="alias/tf", TargetKeyId=key)
    aliases = [row for page in kms.get_paginator("list_aliases").paginate() for row in page["Aliases"]]
    created, = (row["CreationDate"] for row in aliases if row["AliasName"] == "alias/tf")
    assert {"AliasName": "alias/tf", "AliasArn": f"arn:aws:kms:{EAST}:{ACCOUNT}:alias/tf", "TargetKeyId": key,
            "CreationDate": created, "LastUpdatedDate": created} in aliases and created >= found["CreationDate"]

    kms.update_key_description(KeyId=key, Description="changed")
    kms.tag_resource(KeyId=key, Tags=[{"TagKey": "a", "TagValue": "c"}])
    kms.disable_key_rotation(KeyId=key)
    kms.disable_key(KeyId=key)
    assert kms.describe_key(KeyId="alias/tf")["KeyMetadata"]["KeyState"] == "Disabled"

    kms.delete_alias(AliasName="alias/tf")
    kms.schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
    assert kms.describe_key(KeyId=key)["KeyMetadata"]["KeyState"] == "PendingDeletion"


def test_secrets_under_a_key(running):
    """docs/reference/aws.md 5: a disabled key opens nothing, a new key takes over, either opens what both have sealed."""
    kms, secrets = kms_client(running), running.client(EAST)
    one, two = (kms.create_key()["KeyMetadata"]["KeyId"] for _ in range(2))
    kms.create_alias(AliasName="alias/app", TargetKeyId=one)
    secrets.create_secret(Name="app/db", SecretString="v1", KmsKeyId="alias/app")
    kms.disable_key(KeyId=one)
    assert error_of(secrets.get_secret_value, SecretId="app/db") == DECRYPTION
    assert error_of(secrets.put_secret_value, SecretId="app/db", SecretString="v2")[0] == "EncryptionFailure"
    assert error_of(secrets.create_secret, Name="app/late", KmsKeyId=one) == (
        "InvalidParameterException", "The operation failed because the specified KMS key is disabled.")
    kms.enable_key(KeyId=one)
    assert secrets.get_secret_value(SecretId="app/db")["SecretString"] == "v1"

    secrets.update_secret(SecretId="app/db", KmsKeyId=arn(two))
    kms.schedule_key_deletion(KeyId=one, PendingWindowInDays=7)
    assert secrets.get_secret_value(SecretId="app/db")["SecretString"] == "v1"
    kms.disable_key(KeyId=two)
    assert error_of(secrets.get_secret_value, SecretId="app/db") == DECRYPTION
    kms.cancel_key_deletion(KeyId=one)
    kms.enable_key(KeyId=one)
    assert secrets.get_secret_value(SecretId="app/db")["SecretString"] == "v1"
    assert error_of(secrets.create_secret, Name="app/none", KmsKeyId="alias/none") == (
        "InvalidParameterException", "The operation failed because of an invalid KMS key: Invalid keyId")


def test_a_replica_has_its_regions_key(running):
    here, there = kms_client(running), kms_client(running, WEST)
    secrets, replica = running.client(EAST), running.client(WEST)
    key = there.create_key()["KeyMetadata"]["KeyId"]
    assert error_of(here.describe_key, KeyId=key)[0] == "NotFoundException"
    secrets.create_secret(Name="far", SecretString="v", AddReplicaRegions=[{"Region": WEST, "KmsKeyId": key}])
    wait_in_sync(secrets, "far", [WEST])
    there.disable_key(KeyId=key)
    assert error_of(replica.get_secret_value, SecretId="far") == DECRYPTION
    assert secrets.get_secret_value(SecretId="far")["SecretString"] == "v"
    secrets.put_secret_value(SecretId="far", SecretString="w")
    eventually(lambda: statuses(secrets, "far")[WEST][0] == "Failed", what="the replica's key is refused")
    there.enable_key(KeyId=key)
    assert replica.get_secret_value(SecretId="far")["SecretString"] == "v"


def test_nothing_remains_of_a_plaintext(fresh):
    """Neither of what was sealed nor of a data key: in logs, files and the memory of the processes."""
    canary = f"kms canary {uuid.uuid4()}"
    fresh.start()
    kms = kms_client(fresh)
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    sealed = kms.encrypt(KeyId=key, Plaintext=canary, EncryptionContext={"a": "b"})["CiphertextBlob"]
    moved = kms.re_encrypt(CiphertextBlob=sealed, SourceEncryptionContext={"a": "b"}, DestinationKeyId=key)["CiphertextBlob"]
    assert kms.decrypt(CiphertextBlob=moved)["Plaintext"] == canary.encode()
    assert error_of(kms.encrypt, KeyId=key, Plaintext=canary * 100)[0] == "ValidationException"
    assert error_of(kms.encrypt, KeyId="alias/none", Plaintext=canary)[0] == "NotFoundException"
    kms.close()
    assert_no_trace_in_memory(fresh, forms(canary))
    fresh.stop(EAST)
    fresh.stop(WEST)
    fresh.stop("eu-west-1")
    assert_no_trace_on_disk(fresh, forms(canary))


def test_one_endpoint_serves_every_region(running):
    key = kms_client(running, WEST, via=EAST).create_key()["KeyMetadata"]
    assert key["Arn"] == arn(key["KeyId"], WEST)
    assert kms_client(running, WEST).describe_key(KeyId=key["KeyId"])["KeyMetadata"]["Arn"] == key["Arn"]


def test_any_node_takes_any_call():
    with Cluster(regions=(EAST,), nodes=3) as cluster:
        cluster.start()
        cluster.wait_leader(EAST)
        clients = [kms_client(cluster, via=node) for node in cluster.nodes_of()]
        key = clients[0].create_key()["KeyMetadata"]["KeyId"]
        sealed = clients[1].encrypt(KeyId=key, Plaintext=b"v")["CiphertextBlob"]
        assert clients[2].decrypt(CiphertextBlob=sealed)["Plaintext"] == b"v"
        clients[1].disable_key(KeyId=key)
        for kms in clients:
            assert error_of(kms.decrypt, CiphertextBlob=sealed) == ("DisabledException", f"{arn(key)} is disabled.")


def test_keys_age(own_redoubt):
    """A year passes: keys are rotated, the service's own too, and one comes to its end, with what only it opened."""
    kms, secrets = own_redoubt.client(EAST, "kms"), own_redoubt.client(EAST)
    kept, doomed = (kms.create_key()["KeyMetadata"]["KeyId"] for _ in range(2))
    kms.enable_key_rotation(KeyId=kept)
    kms.create_alias(AliasName="alias/doomed", TargetKeyId=doomed)
    secrets.create_secret(Name="default", SecretString="d")
    secrets.create_secret(Name="kept", SecretString="k", KmsKeyId=kept)
    secrets.create_secret(Name="lost", SecretString="l", KmsKeyId=doomed)
    sealed = kms.encrypt(KeyId=kept, Plaintext=b"v")["CiphertextBlob"]
    kms.schedule_key_deletion(KeyId=doomed, PendingWindowInDays=7)
    done = own_redoubt.advance("366d")
    assert (done["keys_deleted"], done["keys_rotated"]) == (1, 2)
    assert error_of(kms.describe_key, KeyId=doomed) == ("NotFoundException", f"Key '{arn(doomed)}' does not exist")
    assert error_of(kms.describe_key, KeyId="alias/doomed")[0] == "NotFoundException"
    assert error_of(secrets.get_secret_value, SecretId="lost") == DECRYPTION
    assert [secrets.get_secret_value(SecretId=name)["SecretString"] for name in ("default", "kept")] == ["d", "k"]
    assert kms.decrypt(CiphertextBlob=sealed)["Plaintext"] == b"v"
    secrets.put_secret_value(SecretId="kept", SecretString="k2")
    assert secrets.get_secret_value(SecretId="kept")["SecretString"] == "k2"
