"""The data of region level 11, for golden.py: Roles Anywhere, an enrolled machine, logins and the last use of an access key. `fill` creates
the data. `look` checks what does not expire, and `look_at_sessions` checks the rest on the day of the archive."""
import datetime
import json
import time
from typing import Any

from cryptography.hazmat.primitives import serialization

import logins
from certificates import PEM, Certificate, send, signed_request, trust_policy
from cluster import ACCOUNT, Cluster, eventually
from enrolment import Host, Identity, invite
from golden_access import EAST, WEST, caller, credentials, refusal

CENTURY = (-1, 36500)


def fill_anywhere(folder: Cluster, kept: dict[str, Any]) -> None:
    api = folder.client(EAST, service="rolesanywhere")
    authority = Certificate("CN=Golden CA", is_ca=True, days=CENTURY)
    valid, revoked = (Certificate(f"CN={name}", authority, days=CENTURY) for name in ("valid", "revoked"))
    source = {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": authority.pem}}
    anchor = api.create_trust_anchor(name="golden", enabled=True, source=source)["trustAnchor"]["trustAnchorArn"]
    role = folder.client(EAST, service="iam").create_role(RoleName="certified", AssumeRolePolicyDocument=trust_policy())["Role"]["Arn"]
    profile = api.create_profile(name="golden", roleArns=[role], enabled=True)["profile"]["profileArn"]
    api.import_crl(name="golden", crlData=authority.crl(revoked.serial), enabled=True, trustAnchorArn=anchor)
    kept["anywhere"] = {"members": {"trustAnchorArn": anchor, "profileArn": profile, "roleArn": role},
                        "valid": valid.pem + valid.key_pem(), "revoked": revoked.pem + revoked.key_pem()}


def fill_logins(folder: Cluster, kept: dict[str, Any]) -> None:
    iam, endpoint = folder.client(EAST, service="iam"), folder.endpoint(EAST)
    iam.create_user(UserName="person")
    iam.attach_user_policy(UserName="person", PolicyArn=logins.LOGIN_POLICY)
    kept["person"] = credentials(iam.create_access_key(UserName="person")["AccessKey"])
    request = {"query": logins.Login(endpoint).query()}
    eventually(lambda: logins.post(endpoint, "/v1/authorize/describe", request, kept["person"])[0] == 200, what="the new access key")
    live, ended = (logins.log_in(endpoint, kept["person"]) for _ in range(2))
    assert logins.post(endpoint, "/v1/revoke", {"token": ended.refresh_token})[0] == 200
    kept["login"], kept["ended_login"] = live.keys, ended.keys
    key = live.key.private.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()
    kept["refresh"] = {"token": live.refresh_token, "key": key}


def fill(folder: Cluster, kept: dict[str, Any]) -> None:
    fill_anywhere(folder, kept)
    fill_logins(folder, kept)
    host = Host(folder.folder / "host").enrol(invite(folder.environment(), "web1", "--secret", "golden/west", "--lifetime", "90d"))
    kept["machine"] = {path.name: path.read_text() for path in host.folder.iterdir()}
    key_id, west = kept["person"]["AccessKeyId"], folder.client(WEST, service="iam")
    eventually(lambda: refusal(west.get_access_key_last_used, AccessKeyId=key_id) != "NoSuchEntity", what="the key in the other region")
    eventually(lambda: "LastUsedDate" in last_use(folder, kept, WEST), 90, 0.5, "the key's use in the other region")


def last_use(folder: Cluster, kept: dict[str, Any], region: str) -> dict[str, Any]:
    iam = folder.client(region, service="iam", retries=10)
    return dict(iam.get_access_key_last_used(AccessKeyId=kept["person"]["AccessKeyId"])["AccessKeyLastUsed"])


def look(folder: Cluster, kept: dict[str, Any], made: int) -> None:
    for region in (EAST, WEST):
        host, anywhere = folder.endpoint(region).partition("//")[2], kept["anywhere"]
        answers = {name: send(host, *signed_request(host, Identity(anywhere[name].encode()), anywhere["members"], region=region))
                   for name in ("valid", "revoked")}
        assert answers["valid"][0] == 201, answers
        assert answers["revoked"][0] == 403 and "revoked" in answers["revoked"][2]["message"], answers
        use = last_use(folder, kept, region)
        assert (use["ServiceName"], use["Region"]) == ("signin", EAST)
        assert abs(use["LastUsedDate"] - datetime.datetime.fromtimestamp(made, datetime.timezone.utc)) < datetime.timedelta(minutes=10)


def look_at_sessions(folder: Cluster, kept: dict[str, Any], shift: int) -> None:
    """The clocks of the servers and of child processes are `shift` seconds ahead."""
    for region in (EAST, WEST):
        assert caller(folder, kept, "login", region, service="sts").get_caller_identity()["Arn"] == f"arn:aws:iam::{ACCOUNT}:user/person"
        assert refusal(caller(folder, kept, "ended_login", region).list_secrets) == "ExpiredTokenException"
    login = logins.Login(folder.endpoint(WEST))
    login.refresh_token = kept["refresh"]["token"]
    login.key = logins.DpopKey(serialization.load_pem_private_key(kept["refresh"]["key"].encode(), None))
    assert login.refresh(proof=login.key.proof(login.endpoint, iat=int(time.time()) + shift))[0] == 200

    host = Host(folder.folder / "host")
    host.folder.mkdir(mode=0o700)
    for name, text in kept["machine"].items():
        (host.folder / name).touch(0o600)
        (host.folder / name).write_text(text)
    host.run("machine", "renew")
    assert host.run("secret", "get", "golden/west") == "west"
    assert json.loads(host.run("machine", "credentials"))["SessionToken"]
