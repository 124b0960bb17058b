"""The tests of `redoubt backup undo` share deployments with backups, the command, and a careless administrator."""
import contextlib
import json
import time

import botocore.exceptions

import backups
import groups
import witness
from cluster import REGIONS, Cluster, eventually
from groups import EAST
from key_boundaries import allow, policy

READ = policy(allow("secretsmanager:GetSecretValue"), allow("kms:Decrypt"))


@contextlib.contextmanager
def protected(regions=REGIONS, has_witness=False, before=lambda cluster: None):
    """Yields a protected account. All its sites send their backups to one folder."""
    with Cluster(regions, witness=witness.WITNESS if has_witness else None) as cluster:
        for region in regions:
            backups.configure(cluster, region, target=cluster.data / "target")
        before(cluster.start().wait_idle())
        groups.command(cluster, EAST, "protect")
        yield cluster.wait_idle()


def moment(cluster, idle_s=0, regions=None):
    """Returns a time at which every running site has all changes so far, and has been idle for `idle_s` seconds.
    `regions` names the sites that have backups, unless all of them do."""
    cluster.wait_idle()
    for region in regions or cluster.regions:
        if cluster.node(region) in cluster.processes:
            backups.wait_safe(cluster, region)
    time.sleep(0.05 + idle_s)
    taken = backups.now()
    time.sleep(0.05)
    return taken


def undo(cluster, region, at, *words, status=0):
    """Returns the command's JSON. Its member `plan` maps "KIND/NAME" to the outcome, and `details` to the text of the details."""
    backups.wait_safe(cluster, region)
    done = groups.run(cluster, region, "backup", "undo", *words, "--at", at, "--json", *(() if "--dry-run" in words else ("--yes",)))
    assert done.returncode == status, done
    report = json.loads(done.stdout)
    report["plan"] = {f"{row['kind']}/{row['name']}": row["outcome"] for row in report["changes"]}
    report["details"] = {f"{row['kind']}/{row['name']}": "\n".join(row["details"]) for row in report["changes"]}
    cluster.wait_idle()
    return report


def new_user(iam, name, document=READ):
    """Returns the id and the secret of the user's access key."""
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=document)
    return new_key(iam, name)


def new_key(iam, name):
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def delete_user(iam, name):
    """Deletes what the user has, and then the user, as Terraform does."""
    for key in iam.list_access_keys(UserName=name)["AccessKeyMetadata"]:
        iam.delete_access_key(UserName=name, AccessKeyId=key["AccessKeyId"])
    for inline in iam.list_user_policies(UserName=name)["PolicyNames"]:
        iam.delete_user_policy(UserName=name, PolicyName=inline)
    for attached in iam.list_attached_user_policies(UserName=name)["AttachedPolicies"]:
        iam.detach_user_policy(UserName=name, PolicyArn=attached["PolicyArn"])
    for group in iam.list_groups_for_user(UserName=name)["Groups"]:
        iam.remove_user_from_group(UserName=name, GroupName=group["GroupName"])
    iam.delete_user(UserName=name)


def read(client, name):
    """Returns the value, or the error's code."""
    try:
        return client.get_secret_value(SecretId=name)["SecretString"]
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def reads(cluster, name, key=None, regions=None):
    """Returns what the key gets in each site, as a set."""
    key = key or (cluster.access_key, cluster.secret_key)
    return {read(cluster.client(EAST, via=region, retries=3, access_key=key[0], secret_key=key[1]), name) for region in regions or cluster.regions}


def await_reads(cluster, name, key, expected, regions=None):
    eventually(lambda: reads(cluster, name, key, regions) == {expected}, every=0.2, what=f"{expected} in every site")
