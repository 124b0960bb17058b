"""OpenTofu, sops, Vault, a list and a watcher use one endpoint, one region's name and one key ARN, while that region is destroyed and replaced."""
import contextlib
import functools
import json
import shutil

import botocore.credentials
import pytest

from balancer import round_robin
from cluster import BINARY, REGIONS, create_client, eventually
from databases import free_port
from feed import Watcher
from key_boundaries import allow, policy
from test_tools_tofu import EMPTY, Tofu
from tools import Place, find_tool
from vault_server import Vault

EAST, WEST, EUROPE = REGIONS
REPLACEMENT = "ap-south-1"


class BalancedPlace(Place):
    """Clients sign for EAST by default, and have the balancer as their only endpoint."""

    def __init__(self, regions=(*REGIONS, REPLACEMENT)):
        super().__init__(regions=regions)
        self.balancer_port = free_port()
        self.url = f"http://127.0.0.1:{self.balancer_port}"
        self.keys = None

    def __enter__(self):
        super().__enter__()
        self.keys = {name: self.env()[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
        return self

    def environment(self, **more):
        return super().environment(**{name: self.url for name in self.env() if name.startswith("AWS_ENDPOINT_URL")}, **more)

    def balance(self, *regions):
        return round_robin(self.home / "nginx", self.balancer_port, [self.endpoint(region).removeprefix("http://") for region in regions])

    def balanced_client(self, service, *credentials):
        names = ("aws_access_key_id", "aws_secret_access_key", "aws_session_token")
        return create_client(service, region_name=EAST, endpoint_url=self.url, **dict(zip(names, credentials or self.keys.values())))

    def group(self, verb, *words):
        return self.run(BINARY, "failover-group", verb, *words, "--config", self.folder / WEST / "redoubt.conf")

    def has_left(self, name):
        members = json.loads(self.group("show", name, "--json"))["members"]
        return sorted(member["state"] for member in members if member["region"] != EAST) == ["in-sync", "primary"]


def test_clients_need_no_change_when_their_region_is_destroyed_and_replaced():
    program, sops = find_tool("OpenTofu", "tofu", "opentofu", "terraform-provider-aws"), find_tool("sops", "sops", "go-sops")
    find_tool("Vault", "vault", "vault")
    with BalancedPlace() as place, contextlib.ExitStack() as balancer:
        place.group("create", "all", "--regions", ",".join(REGIONS), "--acks", "majority", "--automatic")
        balancer.enter_context(place.balance(*REGIONS))
        tofu = Tofu(program, place, "", "tofu_group_keys")
        tofu.run("apply", "-auto-approve")
        arns, secrets = tofu.outputs()["arns"], place.balanced_client("secretsmanager")
        assert f":{EAST}:" in arns["key"]

        iam = place.balanced_client("iam")
        iam.create_user(UserName="deploy")
        iam.put_user_policy(UserName="deploy", PolicyName="p", PolicyDocument=policy(allow("sts:AssumeRole", arns["role"])))
        key = iam.create_access_key(UserName="deploy")["AccessKey"]
        sts = place.balanced_client("sts", key["AccessKeyId"], key["SecretAccessKey"])

        file = place.home / "secrets.yaml"
        file.write_text("password: hunter2\n")
        place.run(sops, "encrypt", "--in-place", "--kms", arns["key"], file)
        assert "hunter2" not in file.read_text()

        names = [secrets.create_secret(Name=f"list/{number}", SecretString="x", KmsKeyId="alias/shop")["Name"] for number in range(4)]
        list_page = functools.partial(secrets.list_secrets, Filters=[{"Key": "name", "Values": ["list/"]}], MaxResults=1, SortOrder="asc")
        eventually(lambda: all(len(list_page(MaxResults=10)["SecretList"]) == len(names) for _ in REGIONS), what="the secrets in every member")
        pages = [list_page()]
        watcher = Watcher(place.url, EAST, botocore.credentials.Credentials(*place.keys.values()), Prefix="list/").begin()

        def check(vault):
            tofu.run("plan", "-detailed-exitcode", status=EMPTY)
            assert place.run(sops, "decrypt", file) == "password: hunter2\n"

            vault.process.terminate()
            vault.process.wait(timeout=60)
            vault.start()
            vault.unseal()  # this only waits, because the key service unseals
            assert vault.read("kept/a") == {"b": "c"}

            session = sts.assume_role(RoleArn=arns["role"], RoleSessionName="test")["Credentials"]
            shop = place.balanced_client("secretsmanager", session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"])
            assert [shop.get_secret_value(SecretId=arns["secret"])["SecretString"] for _ in REGIONS] == ["hunter2"] * len(REGIONS)

            pages.append(list_page(NextToken=pages[-1]["NextToken"]))
            for name in names:
                secrets.put_secret_value(SecretId=name, SecretString=str(len(pages)))
                assert watcher.poll(20) == {name: "Value"}

        seal = {"awskms": {"region": EAST, "kms_key_id": arns["key"], "endpoint": place.url}}
        with Vault(seal, AWS_EC2_METADATA_DISABLED="true", **place.keys) as vault:
            vault.enable("kept", version=1)
            vault.write("kept/a", {"b": "c"})
            check(vault)

            place.fault("kill", EAST)
            shutil.rmtree(place.folder / EAST)
            eventually(lambda: place.has_left("all") and place.has_left("@identities"), every=0.2, what="another primary")
            check(vault)

            place.group("update", "all", "--add-region", REPLACEMENT)
            place.group("update", "all", "--remove-region", EAST)
            balancer.close()
            balancer.enter_context(place.balance(WEST, EUROPE, REPLACEMENT))
            check(vault)
        assert [row["Name"] for page in pages for row in page["SecretList"]] == names

        tofu.run("destroy", "-auto-approve")
        assert json.loads((tofu.folder / "terraform.tfstate").read_text())["resources"] == []
        assert place.balanced_client("kms").describe_key(KeyId=arns["key"])["KeyMetadata"]["KeyState"] == "PendingDeletion"


@pytest.mark.parametrize("is_protected", [False, True], ids=["before protect", "after protect"])
def test_a_configuration_for_two_regions_outlives_the_first_one(is_protected):
    program = find_tool("OpenTofu", "tofu", "opentofu", "terraform-provider-aws")
    with BalancedPlace(REGIONS) as place, place.balance(*REGIONS):
        protect = functools.partial(place.run, BINARY, "protect", "--config", place.folder / EAST / "redoubt.conf")
        tofu = Tofu(program, place, "", "tofu_two_regions")
        if is_protected:
            protect()
        tofu.run("apply", "-auto-approve")
        protect()
        tofu.run("plan", "-detailed-exitcode", status=EMPTY)

        place.fault("kill", EAST)
        shutil.rmtree(place.folder / EAST)
        eventually(lambda: place.has_left("all") and place.has_left("@identities"), every=0.2, what="another primary")
        tofu.run("plan", "-detailed-exitcode", status=EMPTY)
        tofu.run("destroy", "-auto-approve")
