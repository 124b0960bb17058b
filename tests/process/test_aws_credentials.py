"""AWS's config and credentials files are read as botocore reads them, for commands, peers and buckets."""
import json
import os
import pty
import select
import subprocess
from unittest import mock

import botocore.credentials
import botocore.exceptions
import botocore.loaders
import botocore.session
import pytest

from clock import Clock
from cluster import ACCOUNT, BINARY, Cluster, eventually
from outside import CREDENTIALS_PROGRAM, Bucket, Mock, Sts, environment, redoubt, running
from test_backup_targets import ACCESS_DENIED, INVALID, UNAVAILABLE, Target, refused

EAST = "us-east-1"
ARN = "arn:aws:iam::210987654321:role/"
LOADER = botocore.loaders.create_loader()
HELPER = """#!/bin/sh
words=$(printf '%s|' "$@" | od -An -tx1 | tr -d ' \\n')
printf '{"Version": 1, "AccessKeyId": "HELPER%s", "SecretAccessKey": "%s", "SessionToken": "t"}' $# "$words"
"""


def keys(name):
    return f"aws_access_key_id = {name}\naws_secret_access_key = secret/{name}\n"


def role(name, source):
    return f"role_arn = {ARN}{name}\nsource_profile = {source}\n"


def write(path, text, mode=0o600):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
    return path


@pytest.fixture
def sts():
    with running(Sts()) as started:
        yield started


@pytest.fixture
def home(tmp_path, sts):
    """Writes the files, in which @HOME stands for the folder, and returns the environment."""
    def prepare(config="", credentials="", **variables):
        write(tmp_path / ".aws" / "config", config.replace("@HOME", str(tmp_path)))
        write(tmp_path / ".aws" / "credentials", credentials.replace("@HOME", str(tmp_path)))
        variables = {name: str(value).replace("@HOME", str(tmp_path)) for name, value in variables.items()}
        return environment(tmp_path, **{"AWS_ENDPOINT_URL_STS": sts.url, "PATH": f"{tmp_path}/bin:{os.environ['PATH']}", **variables})
    write(tmp_path / "bin" / "helper", HELPER, 0o700)
    write(tmp_path / "my tools" / "helper", HELPER, 0o700)
    write(tmp_path / "token", "first.token+/=")
    write(tmp_path / "other-token", "other.token")
    return prepare


def ours(env, profile=None):
    """[id, secret, token, region], or the error's message."""
    done = subprocess.run([CREDENTIALS_PROGRAM, "key", *([profile] if profile else [])], env=env, input="123456\n", capture_output=True, text=True,
                          timeout=60, start_new_session=True)
    assert done.returncode in (0, 1), done.stderr
    return done.stderr if done.returncode else done.stdout.split("\n")[:4]


def botocores(env, profile, sts):
    """[id, secret, token, region], or None."""
    with mock.patch.dict(os.environ, {**env, "AWS_EC2_METADATA_DISABLED": "true"}, clear=True):
        session = botocore.session.Session(profile=profile)
        session.register_component("data_loader", LOADER)
        create_client = session.create_client
        session.create_client = lambda service, **options: create_client(service, **{**options, "endpoint_url": sts.url, "region_name": EAST})
        try:
            resolver = botocore.credentials.create_credential_resolver(session)
            for method in ("ec2-credentials-file", "boto-config", "container-role", "iam-role"):
                resolver.remove(method)
            resolver.get_provider("assume-role")._prompter = lambda prompt: "123456"
            session.register_component("credential_provider", resolver)
            found = resolver.load_credentials()
            key = found and found.get_frozen_credentials()
            return key and [key.access_key, key.secret_key, key.token or "", session.get_config_variable("region") or ""]
        except (botocore.exceptions.BotoCoreError, ValueError):
            return None


IN_ENVIRONMENT = {"AWS_ACCESS_KEY_ID": "ENV", "AWS_SECRET_ACCESS_KEY": "secret/ENV"}
ON_EKS = {"AWS_WEB_IDENTITY_TOKEN_FILE": "@HOME/token", "AWS_ROLE_ARN": ARN + "pod"}
D, A = "[default]\n", "[profile a]\n"
# name: config file, credentials file, variables, the profile that is chosen by an option
ACCEPTED = {
    "role and keys": (D + role("r", "default"), D + keys("K"), {}, None),
    "role and keys with another source": (A + role("r", "b") + keys("A"), "[b]\n" + keys("B"), {"AWS_PROFILE": "a"}, None),
    "role in the credentials file": ("", D + role("r", "b") + "[b]\n" + keys("B") + "aws_session_token = t\n", {}, None),
    "role with all options": (D + role("r", "a") + "external_id = x y&z\nrole_session_name = me@here\nduration_seconds = 1800\n"
                              "mfa_serial = arn:aws:iam::1:mfa/me\n" + A + keys("A"), "", {}, None),
    "duration that is no number": (D + role("r", "a") + "duration_seconds = long\n" + A + keys("A"), "", {}, None),
    "chain of roles": (D + role("outer", "a") + A + role("inner", "b"), "[b]\n" + keys("B"), {}, None),
    "keys of a source override its role": (D + role("outer", "a") + A + role("inner", "b") + keys("A"), "[b]\n" + keys("B"), {}, None),
    "role from a helper": (D + role("r", "a") + A + "credential_process = helper\n", "", {}, None),
    "role from a token": (D + role("r", "a") + A + f"role_arn = {ARN}web\nweb_identity_token_file = @HOME/other-token\n", "", ON_EKS, None),
    "role from the environment": (A + f"role_arn = {ARN}r\ncredential_source = Environment\n", "", IN_ENVIRONMENT, "a"),
    "environment overrides AWS_PROFILE": (A + "region = eu-west-1\n" + role("r", "a") + keys("A"), "", {**IN_ENVIRONMENT, "AWS_PROFILE": "a"}, None),
    "option overrides the environment": (A + keys("A"), "", {**IN_ENVIRONMENT, **ON_EKS}, "a"),
    "AWS_DEFAULT_PROFILE": (D + keys("D") + A + keys("A"), "", {"AWS_DEFAULT_PROFILE": "a"}, None),
    "AWS_SECURITY_TOKEN": ("", "", {**IN_ENVIRONMENT, "AWS_SECURITY_TOKEN": "old"}, None),
    "aws_security_token": ("", D + keys("K") + "aws_security_token = old\n", {}, None),
    "EKS": ("", D + keys("K"), {**ON_EKS, "AWS_ROLE_SESSION_NAME": "pod-1"}, None),
    "token in a profile": (D + f"role_arn = {ARN}web\nweb_identity_token_file = @HOME/token\nrole_session_name = me\n" + keys("K"), "", {}, None),
    "token of a profile, role of the environment": (D + "web_identity_token_file = @HOME/token\n", "", {"AWS_ROLE_ARN": ARN + "e"}, None),
    "credentials file overrides a helper": (D + "credential_process = helper\n", D + keys("K"), {}, None),
    "helper overrides the config file": (D + keys("K") + "credential_process = helper\n", "", {}, None),
    "token of the other file": (D + keys("OLD") + "aws_session_token = old\n", D + keys("K"), {}, None),
    "quoted helper": (D + 'credential_process = "@HOME/my tools/helper" --name "a b" \'c "d"\' e\\ f ""\n', "", {}, None),
    "quoted helper alone": (D + 'credential_process = "@HOME/my tools/helper"\n', "", {}, None),
    "helper without a shell": (D + 'credential_process = helper $HOME ~ * a&b https://x/?a=1;b #c "\\$\\"\\\\" 1 2 3\n', "", {}, None),
    "helper on several lines": (D + "credential_process = helper\n  --a=1\n  # a comment\n\n  b\nregion = eu-west-1\n", "", {}, None),
    "capitals and colons": (D + "Region: eu-west-1\n", D + "AWS_ACCESS_KEY_ID=K\nAws_Secret_Access_Key : a=b:c\n", {}, None),
    "nested sections": (D + "region = eu-west-1\ns3 =\n  region = us-west-2\n\n  aws_access_key_id = NESTED\n  role_arn = no\n" + keys("K"),
                        "", {}, None),
    "indented file": ("  [default]\n  region = eu-west-1\n  s3 =\n    region = us-west-2\n  aws_access_key_id = K\n  aws_secret_access_key = s\n",
                      "", {}, None),
    "comments": ("# one\n[default] ; two\n; three\naws_access_key_id = K\naws_secret_access_key = #s ;t # u\n", "", {}, None),
    "CR LF": ((D + "region = eu-west-1\n" + keys("K")).replace("\n", "\r\n"), "", {}, None),
    "quoted profile": ('[profile "a b"]\nregion = eu-west-1\n', "[a b]\n" + keys("K"), {}, "a b"),
    "profile default": (D + "region = us-west-2\n" + keys("OLD") + "[profile  default]\nregion = eu-west-1\n" + keys("K"), "", {}, None),
    "DEFAULT": ("[DEFAULT]\nregion = eu-west-1\n" + A, "[DEFAULT]\naws_secret_access_key = s\n[a]\naws_access_key_id = K\n", {}, "a"),
    "misnamed section": ("[a]\n" + role("r", "a"), "[a]\n" + keys("K"), {}, "a"),
    "odd values of other profiles": (A + 'x = "open\ny = "a" b\nz = one\n  two\n[sso-session s]\nsso_region = x\n' + D + keys("K"), "", {}, None),
    "paths are expanded": (D + "region = eu-west-1\n", D + keys("K"),
                           {"AWS_CONFIG_FILE": "~/.aws/config", "AWS_SHARED_CREDENTIALS_FILE": "${HOME}/$F/credentials", "F": ".aws"}, None),
}
# The last member is a part of our message.
REFUSED = {
    "role and keys without a source": (D + f"role_arn = {ARN}r\n", D + keys("K"), {}, "add source_profile = default"),
    "two sources": (D + role("r", "default") + "credential_source = Environment\n" + keys("K"), "", {}, "both source_profile and credential_source"),
    "missing source": (D + role("r", "b") + keys("K"), "", {}, "source_profile = b, which does not exist"),
    "empty source": (D + role("r", "a") + A, "", ON_EKS, "the source profile a has no credentials"),
    "loop": (D + role("r", "a") + keys("K") + A + role("s", "default"), "", {}, "form a loop"),
    "own source without keys": (D + role("r", "default"), "", {}, "form a loop"),
    "metadata service": (D + f"role_arn = {ARN}r\ncredential_source = Ec2InstanceMetadata\n" + keys("K"), "", {}, "does not query metadata services"),
    "half a key in the environment": ("", D + keys("K"), {"AWS_ACCESS_KEY_ID": "ENV"}, "needs both"),
    "half a key in a file": ("", D + "aws_access_key_id = K\n", {}, "no aws_secret_access_key"),
    "token without a role": ("", D + keys("K"), {"AWS_WEB_IDENTITY_TOKEN_FILE": "@HOME/token"}, "set AWS_ROLE_ARN"),
    "missing profile": ("", D + keys("K"), {"AWS_PROFILE": "b"}, "there is no profile b"),
    "line that is no setting": ("", D + keys("K") + "secret/K\n", {}, "credentials:4: the line is neither"),
    "helper that fails": (D + "credential_process = false\n" + keys("K"), "", {}, "failed with status 1"),
    "helper of another version": (D + """credential_process = echo '{"Version": 2, "AccessKeyId": "K", "SecretAccessKey": "secret/K"}'\n""", "", {},
                                  '"Version": 1'),
    "sign-on beside a long-term key": (D + "sso_account_id = 1\n", D + keys("K"), {}, "does not support single sign-on"),
    "nothing": ("", "", {}, "there is no access key"),
}
# botocore refuses these or finds an unusable key, but release 0.2.0 accepted them.
LEGACY = {
    "quoted values": ("", D + "aws_access_key_id = \"K\" ; mine\naws_secret_access_key = 'secret/K'\n"),
    "repeated sections": ("", D + keys("OLD") + D + keys("K")),
    "indented setting": ("", D + "aws_access_key_id = K\n  aws_secret_access_key = secret/K\n"),
    "key in two files": (D + "aws_access_key_id = K\n", D + "aws_secret_access_key = secret/K\n"),
    "misnamed section": ("", "[profile default]\n" + keys("K")),
    "shell syntax": (D + "credential_process = cat ~/printed | tr X K\n", ""),
    "command in quotes": (D + 'credential_process = "sed s/X/K/g @HOME/printed"\n', ""),
}


@pytest.mark.parametrize("case", ACCEPTED)
def test_the_same_key_as_botocore(home, sts, case):
    config, credentials, variables, profile = ACCEPTED[case]
    env = home(config, credentials, **variables)
    wanted = botocores(env, profile, sts)
    assert wanted and ours(env, profile) == wanted


@pytest.mark.parametrize("case", REFUSED)
def test_what_botocore_refuses(home, sts, case):
    config, credentials, variables, words = REFUSED[case]
    env = home(config, credentials, **variables)
    assert botocores(env, None, sts) is None
    message = ours(env)
    assert words in message and "secret/" not in message and not sts.calls


@pytest.mark.parametrize("case", LEGACY)
def test_files_of_earlier_releases_still_work(home, tmp_path, case):
    write(tmp_path / "printed", '{"AccessKeyId": "X", "SecretAccessKey": "secret/X"}')
    assert ours(home(*LEGACY[case]))[:2] == ["K", "secret/K"]


# --- commands and peers ---

class Secrets(Mock):
    """An empty Secrets Manager that notes who signed."""

    def serve(self, request, body):
        self.calls.append(request.signer())
        request.answer(200, b'{"SecretList": []}')


@pytest.fixture(scope="module")
def region():
    with Cluster([EAST]) as cluster:
        cluster.start().client(EAST).create_secret(Name="app/db", SecretString="value")
        yield cluster


@pytest.fixture
def secrets():
    with running(Secrets()) as started:
        yield started


def test_an_export_is_signed_by_the_profiles_role(home, sts, region, secrets):
    env = home(A + role("other-account", "a") + "mfa_serial = device-1\n", "[a]\n" + keys("OWN"), AWS_REGION=EAST)
    _, printed = redoubt(env, "export", "secrets", "--to", secrets.url, "--profile", "a", "--config", region.config(EAST), text="654321\n")
    assert [(call["signer"], call["RoleArn"], call["TokenCode"]) for call in sts.calls] == [("OWN", ARN + "other-account", "654321")], printed
    assert set(secrets.calls) == {sts.calls[0]["issued"]} and "Enter MFA code for device-1" in printed


def test_an_administrator_acts_in_a_role_of_redoubts_own_sts(home, region, tmp_path):
    iam = region.client(EAST, service="iam")
    iam.create_user(UserName="alice")
    key = iam.create_access_key(UserName="alice")["AccessKey"]
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:user/alice"}}
    arn = iam.create_role(RoleName="admin", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [trust]}))["Role"]["Arn"]
    iam.put_role_policy(RoleName="admin", PolicyName="all",
                        PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}))
    own = f"{D}region = {EAST}\naws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
    command = ("node", "list", "--endpoint", region.endpoint(EAST))
    assert redoubt(home(own, AWS_ENDPOINT_URL_STS=""), *command)[0] == 1
    status, printed = redoubt(home(own + f"role_arn = {arn}\nsource_profile = default\n", AWS_ENDPOINT_URL_STS=""), *command)
    assert status == 0, printed


@pytest.mark.parametrize("prompt", ["printf 'Code: ' >/dev/tty; read code </dev/tty", "printf 'Code: ' >&2; read code"])
def test_a_helper_prompts_at_the_terminal(home, region, secrets, tmp_path, prompt):
    write(tmp_path / "bin" / "asks", f"""#!/bin/sh\n{prompt}\necho '{{"Version": 1, "AccessKeyId": "K'$code'", "SecretAccessKey": "s"}}'\n""", 0o700)
    env = home(D + "credential_process = asks\n", AWS_REGION=EAST)
    outer, inner = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", BINARY, "import", "aws", "--from", secrets.url, "--config", region.config(EAST)], env=env,
                          stdin=inner, stdout=inner, stderr=inner) as command:
        try:
            assert select.select([outer], [], [], 20)[0] and os.read(outer, 1000) == b"Code: "
            os.write(outer, b"424242\n")
            assert command.wait(20) == 0
        finally:
            command.kill()
            os.close(outer)
            os.close(inner)
    assert set(secrets.calls) == {"K424242"}


def test_a_peer_renews_its_key_before_it_expires_and_never_prompts(home, sts, secrets, tmp_path):
    sts.lifetime = 4
    env = home(A + role("r", "a") + keys("A") + "mfa_serial = device-1\n", **ON_EKS)
    with Cluster([EAST]) as cluster:
        cluster.start(env={**{name: "" for name in os.environ if name.startswith("AWS_")}, **env})
        for name, words in ("eu-west-1", ""), ("eu-west-2", "&profile=a"):
            address = f"aws:{secrets.url}?name=*&interval=1{words}"
            status, printed = redoubt(env, "region", "add", name, "--address", address, "--config", cluster.config(EAST))
            assert status == 0, printed
        eventually(lambda: secrets.calls, what="a first call")
        write(tmp_path / "token", "second.token")
        eventually(lambda: sts.calls[-1]["WebIdentityToken"] == "second.token" and sts.calls[-1]["issued"] in secrets.calls, what="a renewed key")
        eventually(lambda: "a server cannot ask" in redoubt(env, "region", "status", "--config", cluster.config(EAST))[1], what="the refusal of MFA")


# --- buckets ---

@pytest.fixture
def bucket():
    with running(Bucket()) as started:
        started.place = f"s3://bucket?endpoint={started.url}"
        yield started


def test_a_bucket_on_eks(home, sts, bucket, region):
    _, printed = redoubt(home(**ON_EKS), "backup", "list", "--from", bucket.place, "--config", region.config(EAST))
    assert [(call["signer"], call["RoleArn"], call["WebIdentityToken"]) for call in sts.calls] == [("", ARN + "pod", "first.token+/=")], printed
    assert set(bucket.calls) == {(sts.calls[0]["issued"], f"token/{sts.calls[0]['issued']}=")}


def test_a_buckets_key_is_renewed_early_and_outlasts_a_refusal(home, sts, bucket, tmp_path):
    clock = Clock(tmp_path)

    def key_at(minutes):
        sts.shift = minutes * 60
        clock.move(sts.shift)
        target.do("list")
        return bucket.calls[-1][0]

    with Target(bucket.place, environment={**home(**ON_EKS), **clock.environment()}) as target:
        assert not sts.calls, "opening a target calls nobody"
        first = key_at(0)
        write(tmp_path / "token", "second.token\n")
        assert key_at(40) == first and len(sts.calls) == 1
        second = key_at(46)
        assert second != first and sts.calls[-1]["WebIdentityToken"] == "second.token"
        sts.is_down = True
        assert key_at(100) == key_at(100) == second and len(sts.calls) == 3
        with refused(ACCESS_DENIED, "cannot list s3://bucket/", ARN + "pod", "Not today"):
            key_at(107)
        sts.is_down = False
        write(tmp_path / "token", "third.token")
        assert key_at(107) not in (first, second)


def test_a_buckets_own_file_stands_alone(home, sts, bucket, tmp_path):
    env = home(D + role("r", "default"), D + keys("HOME"), **IN_ENVIRONMENT, **ON_EKS)
    file = write(tmp_path / "key", f"{D}output = text\n AWS_ACCESS_KEY_ID = K\nno setting\naws_secret_access_key = s\n")
    with Target(bucket.place, file, env) as target:
        target.do("list")
        write(file, f"{D}role_arn = {ARN}web\nweb_identity_token_file = {tmp_path}/other-token\n")
        target.do("list")
    assert [key for key, _ in bucket.calls] == ["K", sts.calls[0]["issued"]] and sts.calls[0]["WebIdentityToken"] == "other.token"


def test_a_token_goes_only_to_an_sts_that_is_meant_for_it(home, bucket):
    with refused(INVALID, "is not AWS", "AWS_ENDPOINT_URL_STS"):
        Target(bucket.place, environment=home(**ON_EKS, AWS_ENDPOINT_URL_STS=""))
    # AWS_ENDPOINT_URL stands for Redoubt here. The process has a network namespace of its own, so its call to AWS cannot leave.
    env = home(**ON_EKS, AWS_ENDPOINT_URL_STS="", AWS_ENDPOINT_URL=bucket.url)
    with Target("s3://bucket?region=eu-west-1", environment=env, begin=["unshare", "--map-root-user", "--net"]) as target:
        target.cancel()  # Otherwise it would retry for some seconds.
        with refused(UNAVAILABLE, "at https://sts.eu-west-1.amazonaws.com"):
            target.do("list")
    assert not bucket.calls
