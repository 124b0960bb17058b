"""Enrolment, renewal and revocation of machines (docs/machines.md)."""
import base64
import concurrent.futures
import contextlib
import datetime
import itertools
import json
import os
import resource
import shutil
import socket
import subprocess
import textwrap

import botocore.exceptions
import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from app_commands import refusal, run
from certificates import Certificate, rsa_key, send, trust_policy
from cluster import BINARY
from enrolment import Host, invite, parts_of, public_key
from pytest_redoubt import Redoubt
from timing import within

EAST, WEST = "us-east-1", "eu-west-1"
NUMBERS = itertools.count()
MACHINES = {"ArnLike": {"aws:SourceArn": "arn:*:rolesanywhere:*:*:machine/*"}}


def new_key():
    return ec.generate_private_key(ec.SECP256R1())


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", **statement} for statement in statements]})


def error_of(call, **members):
    with pytest.raises(botocore.exceptions.ClientError) as error:
        call(**members)
    return error.value.response["Error"]["Code"]


class Site:
    def __init__(self, instance):
        self.instance, self.env, self.iam = instance, instance.environment(), instance.client(service="iam", retries=5)
        self.account = instance.client(service="sts").get_caller_identity()["Account"]
        instance.client().create_secret(Name="app/db", SecretString="password", AddReplicaRegions=[{"Region": r} for r in instance.regions[1:]])
        instance.client().create_secret(Name="app/db-admin", SecretString="other")
        invite(self.env, "first", "--secret", "app/db")
        instance.wait()

    def enrolled(self, home, *options, **more):
        host = Host(home)
        host.name = f"web-{next(NUMBERS)}"
        return host.enrol(invite(self.env, host.name, *options, **more))

    def row(self, name):
        return next((row for row in json.loads(run(self.env, "machine", "list", "--json").stdout).get("machines", []) if row["name"] == name), None)

    def environment_of(self, keys):
        return {**self.env, "AWS_ACCESS_KEY_ID": keys["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
                "AWS_SESSION_TOKEN": keys.get("SessionToken", "")}

    def administrator(self, *statements):
        name = f"admin-{next(NUMBERS)}"
        self.iam.create_user(UserName=name)
        self.iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy({"Action": "redoubt:*"}, *statements))
        return self.environment_of(self.iam.create_access_key(UserName=name)["AccessKey"])

    def enrol_directly(self, invitation, key, **members):
        ticket, arn, _, _ = parts_of(invitation)
        body = {"machineArn": arn, "ticket": base64.b64encode(ticket).decode(), "publicKey": key, **members}
        status, _, answer = send(self.instance.endpoint.split("/")[2], "/machines/enrol", {"content-type": "application/json"}, json.dumps(body))
        return status, answer.get("message", answer)


@pytest.fixture(scope="module")
def site():
    with Redoubt.launch(program=BINARY, regions=(EAST, WEST)) as instance:
        yield Site(instance)


def test_a_pasted_line_gives_the_machine_its_secret_and_no_other(site, tmp_path):
    host = site.enrolled(tmp_path)
    assert host.run("secret", "get", "app/db") == "password"
    assert "not authorized" in host.refusal("secret", "get", "app/db-admin")
    caller = site.instance.client(service="sts", credentials=host.credentials()).get_caller_identity()
    assert caller["Arn"].endswith(f":assumed-role/web/{host.name}")
    assert {path.name: path.stat().st_mode & 0o777 for path in host.folder.iterdir()} == {"identity.pem": 0o600, "machine.json": 0o644, "lock": 0o600}
    site.instance.wait()
    status = json.loads(host.run("machine", "status", "--json"))
    assert [(row["region"], row["ok"]) for row in status["endpoints"]] == [(EAST, True), (WEST, True)]
    row = site.row(host.name)
    assert (row["state"], row["role"], row["address"], row["arn"]) == ("enrolled", "web", "127.0.0.1", status["arn"])
    assert row["expires_ms"] // 1000 == status["expires_ms"] // 1000 and row["expires_ms"] - row["enrolled_ms"] == 7 * 86400 * 1000


def test_other_credentials_come_before_the_machine(site, tmp_path):
    host = site.enrolled(tmp_path)
    keys = {name: site.env[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
    assert run({**host.env, **keys}, "secret", "get", "app/db-admin").stdout == b"other"
    (tmp_path / "config").write_text("[profile empty]\nregion = us-east-1\n")
    chosen = {**host.env, "AWS_CONFIG_FILE": str(tmp_path / "config"), "AWS_PROFILE": "empty"}
    assert "there is no access key" in refusal(chosen, "secret", "get", "app/db")


def test_secret_extends_the_role_also_to_a_customers_key(site, tmp_path):
    key = site.instance.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    site.instance.client().create_secret(Name="team/one", SecretString="1", KmsKeyId=key)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda number, secret: invite(site.env, f"team-{number}", "--secret", secret, role="team"), range(4), ["app/db", "team/*"] * 2))
    host = site.enrolled(tmp_path, role="team")
    assert (host.run("secret", "get", "team/one"), host.run("secret", "get", "app/db")) == ("1", "password")
    assert len(site.iam.list_role_policies(RoleName="team")["PolicyNames"]) == 2
    many = [f"--secret=team/secret-{number}" for number in range(200)]
    assert "with a pattern" in refusal(site.env, "machine", "invite", "many", "--role", "team", *many)
    blob = site.instance.client(service="kms").encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
    assert error_of(site.instance.client(service="kms", credentials=host.credentials()).decrypt, CiphertextBlob=blob) == "AccessDeniedException"


def test_a_refused_invitation_does_not_extend_the_role(site, tmp_path):
    host = site.enrolled(tmp_path)
    assert "enrolled already" in refusal(site.env, "machine", "invite", host.name.upper(), "--role", "web", "--secret", "app/db-admin")
    assert "not authorized" in host.refusal("secret", "get", "app/db-admin")


def test_enrol_and_renew_print_json(site, tmp_path):
    host = Host(tmp_path / "scripted")
    enrolled = json.loads(host.run("machine", "enrol", "--json", data=invite(site.env, "scripted").encode()))
    renewed = json.loads(host.run("machine", "renew", "--json"))
    assert enrolled["name"] == renewed["name"] == "scripted" and renewed["expires_ms"] >= enrolled["expires_ms"]


def test_an_invitation_works_once(site, tmp_path):
    replaced, invitation = invite(site.env, "once"), invite(site.env, "once")
    assert site.row("once")["state"] == "invited"
    first, second = Host(tmp_path / "first"), Host(tmp_path / "second")
    assert "no such invitation" in first.refusal("machine", "enrol", data=replaced.encode())
    first.enrol(f"echo '{invitation}' | sudo redoubt machine enrol\r\n")
    for host in (second, first):
        assert "already used" in host.refusal("machine", "enrol", data=invitation.encode())
    assert [path.name for path in second.folder.iterdir()] == ["lock"]
    assert first.run("secret", "get", "app/db") == "password"


def test_only_one_of_several_simultaneous_enrolments_succeeds(site):
    invitation = invite(site.env, "contested")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda key: site.enrol_directly(invitation, key), [public_key(new_key()) for _ in range(8)]))
    assert sorted(status for status, _ in answers) == [200] + [403] * 7


def test_an_invitation_survives_a_mail(site, tmp_path):
    wrapped = "\r\n  ".join(textwrap.wrap(invite(site.env, "mailed"), 41, break_on_hyphens=False))
    assert Host(tmp_path).enrol(f"Hello,\r\n\r\n  {wrapped}\r\n\r\nRegards\r\n").settings()["arn"].endswith("/mailed")


def test_an_enrolment_whose_response_was_lost_is_repeated_with_the_same_key(site, tmp_path):
    invitation, host, lost = invite(site.env, "repeated"), Host(tmp_path), Certificate("CN=unused")
    assert site.enrol_directly(invitation, public_key(lost.key))[0] == 200
    host.folder.mkdir()
    (host.folder / "enrolling.key").write_text(lost.key_pem())
    (host.folder / "enrolling.key").chmod(0o600)
    assert public_key(host.enrol(invitation).identity().key) == public_key(lost.key)
    assert not (host.folder / "enrolling.key").exists()


def test_a_key_that_another_user_could_have_put_there_is_not_adopted(site, tmp_path):
    invitation, host, planted = invite(site.env, "planted"), Host(tmp_path), tmp_path / "planted.key"
    planted.write_text(Certificate("CN=unused").key_pem())
    planted.chmod(0o600)
    host.folder.mkdir()
    (host.folder / "enrolling.key").symlink_to(planted)
    assert "was not written by this user" in host.refusal("machine", "enrol", data=invitation.encode())
    (host.folder / "enrolling.key").unlink()
    if os.geteuid() == 0:
        os.chown(planted, 65534, 65534)
        planted.rename(host.folder / "enrolling.key")
        assert "was not written by this user" in host.refusal("machine", "enrol", data=invitation.encode())
        (host.folder / "enrolling.key").unlink()
        host.folder.chmod(0o777)
        assert "another user can change" in host.refusal("machine", "enrol", data=invitation.encode())
        host.folder.chmod(0o755)
    assert host.enrol(invitation).run("secret", "get", "app/db") == "password"


def test_a_machine_may_have_a_name_of_one_letter(site, tmp_path):
    assert Host(tmp_path).enrol(invite(site.env, "a")).run("secret", "get", "app/db") == "password"


def test_bad_enrolments_do_not_use_up_the_invitation(site, tmp_path):
    invitation, key = invite(site.env, "guarded"), public_key(new_key())
    wrong_ticket = site.enrol_directly(invitation, key, ticket=base64.b64encode(bytes(16)).decode())
    assert wrong_ticket[0] == 403 and wrong_ticket == site.enrol_directly(invitation, key, machineArn=parts_of(invitation)[1] + "x")
    assert site.enrol_directly(invitation, key, machineArn=parts_of(invite(site.env, "neighbour"))[1]) == wrong_ticket
    off_curve = base64.b64encode(base64.b64decode(key)[:-32] + bytes(32)).decode()
    for bad in (public_key(ec.generate_private_key(ec.SECP384R1())), public_key(rsa_key(1024)), off_curve, "AAAA"):
        status, message = site.enrol_directly(invitation, bad)
        assert status == 400 and "P-256" in message
    host = Host(tmp_path)
    for damaged in (invitation[:-8], invitation[:40] + ("A" if invitation[40] != "A" else "B") + invitation[41:]):
        assert "copy the whole line again" in host.refusal("machine", "enrol", data=damaged.encode())
    assert invitation[20:] not in host.refusal("machine", "enrol", invitation, status=2)
    host.enrol(invitation)


def test_another_identity_is_replaced_only_on_request(site, tmp_path):
    host, invitation = site.enrolled(tmp_path), invite(site.env, "successor")
    assert "--replace" in host.refusal("machine", "enrol", data=invitation.encode())
    assert host.enrol(invitation, "--replace").settings()["arn"].endswith("/successor")
    host.set_endpoints(f"{EAST}=http://127.0.0.1:1")  # the machine has this name in another deployment
    run(site.env, "machine", "revoke", "successor")
    assert "--replace" in host.refusal("machine", "enrol", data=invite(site.env, "successor").encode())


def test_foreign_certificates_and_roles_are_refused(site, tmp_path):
    host, other = site.enrolled(tmp_path / "host"), site.enrolled(tmp_path / "other")
    assert host.post("/sessions")[0] == 201
    issuer = host.identity().x509.issuer
    forged = Certificate(f"CN={host.name}", Certificate(";".join(part.rfc4514_string() for part in issuer), is_ca=True))
    assert forged.x509.issuer == issuer
    for certificate in (other.identity(), forged):
        for path, members in [("/sessions", {}), ("/machines/renew", {"publicKey": public_key(new_key())}), ("/machines/report", {}),
                              ("/machines/endpoints", {})]:
            status, message = host.post(path, certificate, **members)
            assert status == 403 and message.startswith("Untrusted signing certificate")
    unknown = host.settings()["arn"] + "x"
    assert host.post("/sessions", trustAnchorArn=unknown, profileArn=unknown) == host.post("/sessions", forged)
    without_key = host.identity()
    without_key.key = new_key()
    assert host.post("/machines/renew", without_key, publicKey=public_key(without_key.key))[0] in (400, 403)
    open_role = site.iam.create_role(RoleName="open", AssumeRolePolicyDocument=trust_policy())["Role"]["Arn"]
    status, message = host.post("/sessions", roleArn=open_role)
    assert status == 403 and "can assume only" in message
    assert host.post("/sessions", roleSessionName=other.name)[0] == 403


def test_the_trust_policy_decides(site, tmp_path):
    site.iam.create_role(RoleName="lambda", AssumeRolePolicyDocument=trust_policy(service="lambda.amazonaws.com"))
    assert "does not trust machines" in refusal(site.env, "machine", "invite", "a", "--role", "lambda", "--secret", "app/db")
    assert site.iam.list_role_policies(RoleName="lambda")["PolicyNames"] == []
    assert "no role named" in refusal(site.env, "machine", "invite", "a", "--role", "missing")
    site.iam.create_role(RoleName="picky", AssumeRolePolicyDocument=trust_policy(MACHINES))
    host = site.enrolled(tmp_path, role="picky")
    for name, status in [(host.name, 201), ("another", 403)]:
        condition = {"StringEquals": {"aws:PrincipalTag/x509Subject/CN": name}, "ArnEquals": {"aws:SourceArn": host.settings()["arn"]}}
        site.iam.update_assume_role_policy(RoleName="picky", PolicyDocument=trust_policy(condition))
        assert host.post("/sessions")[0] == status
    site.iam.delete_role(RoleName="picky")
    site.iam.create_role(RoleName="picky", AssumeRolePolicyDocument=trust_policy())
    assert "has been deleted" in host.refusal("machine", "credentials") and site.row(host.name)["state"] == "role deleted"


def test_a_role_for_the_certificates_of_a_ca_admits_no_machine(site, tmp_path):
    by_name = trust_policy({"StringEquals": {"aws:PrincipalTag/x509Subject/CN": "payments"}})
    site.iam.create_role(RoleName="certified", AssumeRolePolicyDocument=by_name)
    assert "does not trust machines" in refusal(site.env, "machine", "invite", "payments", "--role", "certified", "--secret", "app/db")
    assert site.iam.list_role_policies(RoleName="certified")["PolicyNames"] == []
    site.iam.update_assume_role_policy(RoleName="certified", PolicyDocument=trust_policy(MACHINES))
    host = Host(tmp_path).enrol(invite(site.env, "payments", role="certified"))
    site.iam.update_assume_role_policy(RoleName="certified", PolicyDocument=by_name)
    assert "does not trust machines" in host.refusal("machine", "credentials")


def test_inviting_gives_no_more_than_iam(site):
    def refused(env, *options):
        return refusal(env, "machine", "invite", "passed", "--role", "web", *options)

    passing = {"Action": "iam:PassRole", "Resource": f"arn:aws:iam::{site.account}:role/web",
               "Condition": {"StringEquals": {"iam:PassedToService": "rolesanywhere.amazonaws.com"}}}
    may_pass = site.administrator(passing)
    assert "iam:PassRole" in refused(site.administrator())
    denied = site.administrator({"Action": "iam:PassRole"}, {**passing, "Effect": "Deny"})
    assert "iam:PassRole" in refusal(denied, "machine", "invite", "passed", "--role", "WEB")
    assert "iam:*" in refused(may_pass, "--secret", "app/db-admin")
    assert "iam:*" in refused(may_pass, "--account", "999999999999")
    assert "GetSessionToken" in refused(site.environment_of(site.instance.client(service="sts").get_session_token()["Credentials"]))
    assert site.row("passed") is None
    site.instance.wait()
    western = {**may_pass, "AWS_REGION": WEST, "AWS_DEFAULT_REGION": WEST}
    site.iam.create_role(RoleName="not-yet-in-the-west", AssumeRolePolicyDocument=trust_policy(MACHINES))
    assert "iam:PassRole" in refusal(western, "machine", "invite", "passed", "--role", "not-yet-in-the-west")
    assert parts_of(invite(western, "passed"))[2][0].startswith(WEST)


def test_revoking_ends_certificates_and_sessions_in_every_region(site, tmp_path):
    invite(site.env, "chained", "--secret", "app/db", role="chained")
    host, other = (site.enrolled(tmp_path / name, role="chained") for name in ("host", "other"))
    trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": host.settings()["role_arn"]}, "Action": "sts:*"}]}
    next_role = site.iam.create_role(RoleName="next", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    session, kept = host.credentials(), other.credentials()
    derived = site.instance.client(service="sts", credentials=session).assume_role(RoleArn=next_role, RoleSessionName="derived")["Credentials"]
    assert site.instance.client(service="sts", credentials=derived).get_caller_identity()
    assert [base64.b64decode(keys["SessionToken"])[0] for keys in (session, derived)] == [2, 2], "former releases must not open these tokens"
    former = host.identity()
    assert b"Revoked" in run(site.env, "machine", "revoke", host.name).stdout and site.row(host.name) is None
    for verb in ("credentials", "renew"):
        assert "was revoked" in host.refusal("machine", verb)
    assert "was revoked" in host.refusal("secret", "get", "app/db")
    assert "was revoked" in host.run("machine", "status", status=3)
    assert "no machine named" in refusal(site.env, "machine", "revoke", host.name)
    host.enrol(invite(site.env, host.name, role="chained"))
    site.instance.wait()
    assert host.post("/sessions", former)[0] == 403
    for region, keys in itertools.product((EAST, WEST), (session, derived)):
        assert error_of(site.instance.client(region, "sts", credentials=keys).get_caller_identity) == "InvalidClientTokenId"
    assert site.instance.client(credentials=kept).get_secret_value(SecretId="app/db")["SecretString"] == "password"


def test_renewal_and_sessions_need_no_home(site, tmp_path):
    host = site.enrolled(tmp_path / "east")
    western = site.enrolled(tmp_path / "west", "--region", WEST)
    assert western.settings()["endpoints"][0].startswith(WEST) and site.row(western.name)["address"] == "127.0.0.1"
    before = host.identity()
    assert host.run("machine", "renew", "--if-due") == "" and host.identity().serial == before.serial
    site.instance.wait()
    site.instance.kill(EAST)
    try:
        host.run("machine", "renew")
        assert public_key(host.identity().key) != public_key(before.key)
        assert host.run("secret", "get", "app/db") == "password"
        assert [row["ok"] for row in json.loads(host.run("machine", "status", "--json", status=3))["endpoints"]] == [False, True]
    finally:
        site.instance.start(EAST)
    assert host.post("/sessions")[0] == 201


def test_silent_nodes_delay_a_program_only_briefly(site, tmp_path):
    host = site.enrolled(tmp_path)
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(3)]
        host.set_endpoints(*(f"{EAST}=http://127.0.0.1:{server.getsockname()[1]}" for server in silent), *host.settings()["endpoints"])
        with within(3, "the start"):
            assert host.run("run", "--env", "PW=app/db", "--", "printenv", "PW") == "password\n"
        with within(3, "the session"):
            assert host.credentials()["SessionToken"]


def test_a_renewal_updates_the_endpoints(site, tmp_path):
    host = site.enrolled(tmp_path / "host", "--region", WEST)
    west, east = host.settings()["endpoints"]
    retired = f"{WEST}=http://127.0.0.1:1"
    host.set_endpoints(retired, west, "ap-south-1=http://127.0.0.1:1")
    site.instance.wait()
    subprocess.run([BINARY, "machine", "renew"], env=host.env, umask=0o077, check=True)  # the agent has this umask
    assert host.settings()["endpoints"] == [west, east] and (host.folder / "machine.json").stat().st_mode & 0o777 == 0o644
    first, alias = "ap-south-1=http://127.0.0.1:1", east.replace("127.0.0.1", "localhost")
    host.set_endpoints(first, alias)
    host.run("machine", "renew")
    assert host.settings()["endpoints"] == [first, alias, east, west], "the first region and the endpoint that works must stay"
    fixed = site.enrolled(tmp_path / "fixed", "--url", east)
    fixed.run("machine", "renew")
    assert fixed.settings()["endpoints"] == [east]


def test_a_failed_or_simultaneous_renewal_leaves_an_identity(site, tmp_path):
    host = site.enrolled(tmp_path)
    before = host.identity().serial
    full = subprocess.run([BINARY, "machine", "renew"], env=host.env, capture_output=True,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100)))
    assert full.returncode != 0 and host.identity().serial == before
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda verb: host.run("machine", verb), ["renew", "credentials"] * 3))
    assert host.identity().serial != before and host.post("/sessions")[0] == 201
    assert not list(host.folder.glob("*.new"))


def test_damaged_files_and_bad_arguments_are_named(site, tmp_path):
    assert "not enrolled" in Host(tmp_path / "new").refusal("machine", "status")
    for arguments, message in [(["a b"], "name must have"), (["a" * 65], "name must have"), (["a", "--secret", "app/db#key"], "without a key"),
                               (["a", "--secret", "${aws:userid}"], "name of a secret"), (["a", "--url", "ftp://x"], "--url")]:
        assert message in refusal(site.env, "machine", "invite", *arguments, "--role", "web", status=2)
    host = site.enrolled(tmp_path / "host")
    (host.folder / "identity.pem").chmod(0o644)
    assert "identity.pem" in host.refusal("secret", "get", "app/db")
    (host.folder / "identity.pem").chmod(0o600)
    (host.folder / "identity.pem").write_text("text")
    assert "identity.pem is damaged" in host.refusal("secret", "get", "app/db")
    (host.folder / "machine.json").write_text("{}")
    assert "machine.json cannot be used" in host.refusal("secret", "get", "app/db")


def test_invitations_and_certificates_expire(site, tmp_path):
    """This test moves the shared instance's clock, so it comes after the others."""
    idle, busy = site.enrolled(tmp_path / "idle", "--lifetime", "2h"), site.enrolled(tmp_path / "busy", "--lifetime", "2h")
    late, used, key = invite(site.env, "late"), invite(site.env, "used"), public_key(new_key())
    assert site.enrol_directly(used, key)[0] == 200
    assert busy.post("/machines/report")[0] == 400
    site.instance.advance(datetime.timedelta(minutes=90))
    assert "invitation expired" in Host(tmp_path / "late").refusal("machine", "enrol", data=late.encode())
    assert "already used" in site.enrol_directly(used, key)[1]
    stolen = Host(tmp_path / "stolen")
    shutil.copytree(busy.folder, stolen.folder)
    busy.run("machine", "renew")
    site.instance.advance(datetime.timedelta(minutes=40))
    assert busy.run("secret", "get", "app/db") == "password"
    for host, verb in itertools.product((idle, stolen), ("credentials", "renew")):
        assert "certificate expired" in host.refusal("machine", verb)
    assert [site.row(name)["state"] for name in (idle.name, busy.name, "late")] == ["not renewed", "enrolled", "invitation expired"]
