"""OpenTofu with Terraform's AWS provider: what it makes is there, a second plan is empty, a change arrives, and all of it goes."""
import json
import shutil

import boto3
import pytest

from certificates import Certificate
from cluster import ACCOUNT
from functions import Functions, idle
from tools import HERE, Place, find_tool, leave_the_network

EMPTY, CHANGES = 0, 2  # what `plan -detailed-exitcode` ends with


class Tofu:
    """The configuration of tools/tofu, with the provider of the folder where its package has put it: no registry is asked."""

    def __init__(self, program, place, function, configuration="tofu"):
        self.program, self.place, self.folder, self.function = program, place, place.home / "shop", function
        shutil.copytree(HERE / configuration, self.folder)
        plugins = program.parents[1] / "plugins"
        source = "/".join(next(plugins.glob("*/hashicorp/aws")).relative_to(plugins).parts)
        (self.folder / "provider.tf").write_text(
            'terraform {\n  required_providers {\n    aws = {\n      source = "%s"\n    }\n  }\n}\n\nprovider "aws" {}\n' % source)
        (place.home / "tofurc").write_text('provider_installation {\n  filesystem_mirror {\n    path = "%s"\n  }\n}\n' % plugins)
        self.run("init")

    def run(self, *words, **more):
        return self.place.run(self.program, *words, "-no-color", cwd=self.folder, TF_CLI_CONFIG_FILE=str(self.place.home / "tofurc"),
                              TF_VAR_function=self.function, GOGC="off", GOMEMLIMIT="1GiB", **more)

    def outputs(self):
        """As `tofu output` shows them, without a start of the provider for it."""
        return {name: row["value"] for name, row in json.loads((self.folder / "terraform.tfstate").read_text())["outputs"].items()}


@pytest.fixture(scope="module")
def tofu():
    program = find_tool("OpenTofu", "tofu", "opentofu", "terraform-provider-aws")
    leave_the_network()
    with Functions() as functions, Place("--lambda-endpoint", functions.url) as place:
        functions["rotate"] = idle
        yield Tofu(program, place, functions.arn("rotate"))


def test_apply_change_destroy(tofu):
    tofu.run("apply", "-auto-approve")
    made = tofu.outputs()
    assert made["read"] == {"username": "shop", "password": "one"} and made["token"] == "token" and made["versions"] == 1
    assert made["role"] == f"arn:aws:iam::{ACCOUNT}:role/shop" and made["password"] == 40 and made["guests"] == ["deploy"]
    assert [name[:13] for name in made["names"]] == ["shop/db", "shop/labelled", "shop/rotated"]
    assert made["may"] == {"secretsmanager:GetSecretValue": True, "secretsmanager:DeleteSecret": False}
    tofu.run("plan", "-detailed-exitcode", status=EMPTY)

    tofu.run("apply", "-auto-approve", TF_VAR_changed="true")
    assert tofu.outputs()["read"]["password"] == "two"
    tofu.run("plan", "-detailed-exitcode", status=EMPTY, TF_VAR_changed="true")

    tofu.run("destroy", "-auto-approve", TF_VAR_changed="true")
    assert tofu.place.client("us-east-1").list_secrets()["SecretList"] == []


def test_roles_anywhere(tofu):
    with Place() as place:
        site = Tofu(tofu.program, place, "", "tofu_anywhere")
        authority = {"TF_VAR_authority": Certificate("CN=Example CA", is_ca=True).pem}
        keys = place.env()
        api = boto3.client("rolesanywhere", region_name="us-east-1", endpoint_url=place.endpoint("us-east-1"),
                           aws_access_key_id=keys["AWS_ACCESS_KEY_ID"], aws_secret_access_key=keys["AWS_SECRET_ACCESS_KEY"])
        for changed in ("false", "true"):
            site.run("apply", "-auto-approve", TF_VAR_changed=changed, **authority)
            site.run("plan", "-detailed-exitcode", status=EMPTY, TF_VAR_changed=changed, **authority)
        (anchor,), (profile,) = api.list_trust_anchors()["trustAnchors"], api.list_profiles()["profiles"]
        assert (anchor["name"], anchor["enabled"], profile["durationSeconds"], profile["enabled"]) == ("renamed", False, 900, False)
        assert api.list_tags_for_resource(resourceArn=profile["profileArn"])["tags"] == [{"key": "stage", "value": "two"}]
        site.run("destroy", "-auto-approve", TF_VAR_changed="true", **authority)
        assert api.list_trust_anchors()["trustAnchors"] == api.list_profiles()["profiles"] == []
