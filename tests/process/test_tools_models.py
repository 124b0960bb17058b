"""Every operation of the four services in the newest models, those of AWS's SDK for JavaScript and of botocore, is served or stands in
tools/unserved.tsv with a reason; and every member of those that are served is served, refused or listed (tests/lint/operations_vs_botocore.py).

These tests fail when AWS adds something, through no change of ours. That is why only `tests/run all` runs them.
"""
import fnmatch
import json
import subprocess

import pytest

from cluster import BINARY
from test_model import ALL, LINT, schemas
from tools import HERE, find_tool

SERVICES = ("iam", "kms", "secretsmanager", "sts")
ROWS = [line.split("\t") for line in (HERE / "unserved.tsv").read_text().splitlines() if not line.startswith("#")]
UNSERVED = {service: [word for name, words, _ in ROWS if name == service for word in words.split()] for service in SERVICES}


@pytest.fixture(scope="module")
def python():
    return find_tool("the newest botocore", "python", "boto3", "python")


def judge(service, operations):
    served = {operation["name"] for operation in ALL if operation["service"] == service}
    """(operations that are new, patterns that speak of nothing)"""
    covered = {pattern: {name for name in operations if fnmatch.fnmatchcase(name, pattern)} for pattern in UNSERVED[service]}
    listed = set().union(*covered.values())
    assert served and sorted(served & listed) == [], "these are served"
    return operations - served - listed, {pattern for pattern, names in covered.items() if not names}


@pytest.mark.parametrize("service", SERVICES)
def test_operations_of_the_javascript_sdk(service):
    new, idle = judge(service, set(schemas(service.replace("tsm", "ts-m"), is_newest=True)["operations"]))
    assert not idle, "lines that speak of nothing"
    assert not new, f"{service} has new operations"


def test_operations_of_botocore(python):
    """Its models may be a little older or newer than the other's."""
    program = f"import botocore.session, json; s = botocore.session.get_session(); " \
              f"print(json.dumps({{x: s.get_service_model(x).operation_names for x in {list(UNSERVED)}}}))"
    done = subprocess.run([python, "-c", program], check=True, capture_output=True, text=True, timeout=120)
    new = {service: sorted(found) for service, names in json.loads(done.stdout).items() if (found := judge(service, set(names))[0])}
    assert not new, "the services have new operations"


def test_members_of_botocore(python):
    done = subprocess.run([python, LINT, BINARY], capture_output=True, text=True, timeout=120)
    assert "differences from botocore" in done.stdout and done.stderr == "", done.stderr
