"""OpenTofu manages the secrets of a failover group: its plan stays empty when the primary moves, and `destroy` works."""
import json

from cluster import REGIONS, wait_in_sync
from test_tools_tofu import EMPTY, Tofu
from tools import GroupPlace, find_tool

A, B, C = REGIONS
REPLICAS = {"none": [B, C], "some": [B], "all": [B, C]}


def managed(tofu):
    return [resource["name"] for resource in json.loads((tofu.folder / "terraform.tfstate").read_text())["resources"]]


def test_the_plan_stays_empty_when_the_primary_moves():
    program = find_tool("OpenTofu", "tofu", "opentofu", "terraform-provider-aws")
    with GroupPlace() as place:
        tofu = Tofu(program, place, "", "tofu_groups")
        tofu.run("apply", "-auto-approve")
        for name, regions in REPLICAS.items():
            wait_in_sync(place.client(A), f"app/{name}", regions)
        tofu.run("plan", "-detailed-exitcode", status=EMPTY)

        place.switch_over(B)
        tofu.run("plan", "-detailed-exitcode", status=EMPTY)

        place.switch_over(A)
        place.fault("kill", A)
        place.redoubt(C, "failover", "--to", C, "--group", "apps", "--accept-data-loss")
        # The provider still signs for region A, as it would behind a load balancer.
        survivor = {name: place.endpoint(C) for name in place.env() if name.startswith("AWS_ENDPOINT_URL")}
        tofu.run("plan", "-detailed-exitcode", status=EMPTY, **survivor)

        assert len(managed(tofu)) == 6
        tofu.run("destroy", "-auto-approve", **survivor)
        assert managed(tofu) == [] and place.client(C).list_secrets()["SecretList"] == []
