"""The reference itself, by examples whose answers follow from the rules' text; and that cases.py makes well-formed policies."""
import re

import pytest

import cases
import reference

SECRET = "arn:aws:secretsmanager:us-east-1:111122223333:secret:app/db-AbCdEf"
ANN = "arn:aws:iam::111122223333:user/dev/ann"
SESSION = "arn:aws:sts::111122223333:assumed-role/App/i-1"
ROOT = "arn:aws:iam::111122223333:root"
STRANGER = "arn:aws:iam::444455556666:user/eve"
ALL = {"Effect": "Allow", "Action": "*", "Resource": "*"}
NONE = {"Effect": "Allow", "Action": "secretsmanager:TagResource", "Resource": "*"}
DENY = {**ALL, "Effect": "Deny"}


def document(*statements, version="2012-10-17"):
    return {"Version": version, "Statement": list(statements)}


def ask(caller=ANN, identity=(), resource=SECRET, keys=None, boundary=None, session=None, resource_policy=None):
    allowed, reason = reference.decide({
        "action": "secretsmanager:GetSecretValue", "resource": resource, "account": "111122223333", "caller": caller, "keys": keys or {},
        "identity": [document(*identity)] if identity else [], "boundary": boundary and document(boundary),
        "session": session and [document(session)], "resource_policy": resource_policy and document(resource_policy)})
    assert allowed == (reason == "allowed")
    return reason


def to(*principals, **more):
    return {**ALL, "Principal": {"AWS": list(principals)}, **more}


@pytest.mark.parametrize("reason, asked", [
    ("no-identity", {}),
    ("allowed", {"identity": [ALL]}),
    ("allowed", {"caller": ROOT, "boundary": NONE, "session": DENY}),
    ("explicit-deny:identity", {"identity": [ALL, DENY], "boundary": DENY}),
    ("explicit-deny:boundary", {"identity": [ALL], "boundary": DENY, "session": DENY}),
    ("explicit-deny:session", {"identity": [ALL], "session": DENY, "resource_policy": to("*", Effect="Deny")}),
    ("explicit-deny:resource", {"identity": [ALL], "resource_policy": to("111122223333", Effect="Deny")}),
    ("no-boundary", {"identity": [ALL], "boundary": NONE, "session": NONE}),
    ("no-session", {"identity": [ALL], "session": NONE}),
    ("allowed", {"boundary": NONE, "session": NONE, "resource_policy": to(ANN)}),
    ("allowed", {"caller": SESSION, "boundary": NONE, "resource_policy": to(SESSION)}),
    ("allowed", {"caller": SESSION, "resource_policy": to("arn:aws:iam::111122223333:role/some/path/App")}),
    ("no-boundary", {"caller": SESSION, "boundary": NONE, "resource_policy": to("arn:aws:iam::111122223333:role/App")}),
    ("no-identity", {"caller": SESSION, "resource_policy": to("arn:aws:iam::111122223333:role/Ap")}),
    ("no-identity", {"resource_policy": to("111122223333", ROOT)}),
    ("no-identity", {"caller": STRANGER, "resource_policy": to(STRANGER)}),
    ("no-resource", {"caller": STRANGER, "identity": [ALL], "resource_policy": to(ANN)}),
    ("allowed", {"caller": STRANGER, "identity": [ALL], "resource_policy": to("444455556666")}),
    ("explicit-deny:resource", {"identity": [ALL], "resource_policy": {**DENY, "NotPrincipal": {"AWS": "444455556666"}}}),
    ("allowed", {"identity": [ALL], "resource_policy": {**DENY, "NotPrincipal": {"AWS": "111122223333"}}}),
    ("explicit-deny:resource", {"identity": [ALL], "boundary": ALL, "resource_policy": {**DENY, "NotPrincipal": {"AWS": ANN}}}),
    ("allowed", {"caller": ROOT, "boundary": ALL, "resource_policy": {**DENY, "NotPrincipal": {"AWS": ROOT}}}),
    ("allowed", {"resource": None, "identity": [ALL]}),
    ("no-identity", {"resource": None, "identity": [{**ALL, "Resource": "arn:*"}]}),
])
def test_policies_together(reason, asked):
    assert ask(**asked) == reason


@pytest.mark.parametrize("holds, entry, keys", [
    (True, "arn:*:secret:app/??-*", {}),
    (False, "arn:*:secret:APP/*", {}),
    (True, "arn:*:secret:${aws:UserName}/*", {"AWS:username": ["app"]}),
    (False, "arn:*:secret:${aws:username}/*", {"aws:username": ["*"]}),
    (False, "arn:*:secret:${aws:username}/*", {}),
    (True, "arn:*:secret:${aws:username, 'app'}/*", {"aws:username": []}),
    (False, "arn:*:secret:${*}/*", {}),
])
def test_resource(holds, entry, keys):
    statement = {"Effect": "Allow", "Action": "secretsmanager:get*VALUE"}
    assert (ask(identity=[{**statement, "Resource": entry}], keys=keys) == "allowed") == holds
    assert (ask(identity=[{**statement, "NotResource": entry}], keys=keys) == "allowed") != holds


@pytest.mark.parametrize("holds, operator, wanted, values", [
    (True, "StringEquals", ["a", "b"], ["b"]),
    (False, "StringEquals", "a*", ["ab"]),
    (False, "StringNotEquals", ["a", "b"], ["c", "b"]),
    (True, "StringNotEquals", "a", []),
    (False, "StringEquals", "a", []),
    (True, "StringEqualsIfExists", "a", []),
    (False, "StringEqualsIgnoreCase", "k", ["\u212a"]),
    (True, "StringLike", "?", ["\U0001f511"]),
    (False, "ForAllValues:StringEquals", ["a", "b"], ["a", "c"]),
    (True, "ForAllValues:StringEquals", "a", []),
    (False, "ForAnyValue:StringNotEquals", "a", []),
    (True, "ForAnyValue:StringNotEquals", "a", ["a", "b"]),
    (False, "ForAllValues:StringNotEquals", "a", ["a", "b"]),
    (True, "Null", "true", []),
    (False, "ForAllValues:Null", True, ["a"]),
    (True, "NumericLessThan", 10, ["9.5"]),
    (True, "NumericEquals", "7", ["70e-1"]),
    (False, "NumericEquals", "7", ["0x7"]),
    (True, "NumericNotEquals", "7", ["0x7"]),
    (True, "DateEquals", "2026-01-15T12:00:00Z", ["1768478400"]),
    (True, "DateEquals", "2026-01-15T12:00:00Z", ["2026-01-15T13:00:00+01:00"]),
    (True, "DateLessThan", "2026-01-15T12:00:00.5Z", ["2026-01-15T12:00:00Z"]),
    (False, "DateLessThan", "2026-03-15", ["2026-02-30"]),
    (True, "Bool", True, ["TRUE"]),
    (True, "BinaryEquals", "YQ==", ["YQ=="]),
    (True, "IpAddress", ["10.0.0.0/8", "2001:db8::/32"], ["2001:db8::1"]),
    (False, "NotIpAddress", "10.0.0.1", ["10.0.0.1"]),
    (False, "IpAddress", "10.0.0.0/8", ["10.0.0.0/8"]),
    (True, "ArnEquals", "arn:aws:*:*:1:topic/*", ["arn:aws:sns:x:1:topic/a:b"]),
    (False, "ArnLike", "arn:*:1:topic", ["arn:aws:sns:x:1:topic"]),
])
def test_condition(holds, operator, wanted, values):
    reason = ask(identity=[{**ALL, "Condition": {operator: {"AWS:tagkeys": wanted}}}], keys={"aws:TagKeys": values})
    assert (reason == "allowed") == holds


def texts(value):
    if isinstance(value, str):
        yield value
    elif isinstance(value, (dict, list)):
        for inner in value.values() if isinstance(value, dict) else value:
            yield from texts(inner)


def test_cases_are_well_formed():
    for seed in range(3000):
        case = cases.case(seed)
        resource_policy = case["resource_policy"]
        for policy in [*case["identity"], case["boundary"], *(case["session"] or []), resource_policy]:
            for statement in reference.as_list(policy["Statement"]) if policy else []:
                assert "NotPrincipal" not in statement or statement["Effect"] == "Deny"
                assert ("Principal" in statement) + ("NotPrincipal" in statement) == (policy is resource_policy)
                assert ("Action" in statement) + ("NotAction" in statement) == ("Resource" in statement) + ("NotResource" in statement) == 1
                actions = reference.as_list(statement.get("Action", statement.get("NotAction")))
                assert policy is not resource_policy or all(a == "*" or a.startswith("secretsmanager:") for a in actions)
                assert all(r == "*" or r.startswith("arn:") for r in reference.as_list(statement.get("Resource", statement.get("NotResource"))))
            if policy and policy.get("Version") == "2012-10-17":
                assert not any("${" in re.sub(reference.VARIABLE, "", text) for text in texts(policy)), policy
