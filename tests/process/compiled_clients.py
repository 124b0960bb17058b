"""Builds the tests' programs in Go and Rust, and runs them through a switchover.

Such a program prints "ready" when it has done its first half, and waits for a line on its standard input. The test then moves the primary. The
program continues with the same clients, and prints "ok" at its end. It leaves the secret app/db with the value "after", preceded by "before".
"""
import json
import os
import subprocess
import tempfile
import threading

from botocore.exceptions import ClientError

from cluster import ACCOUNT, REGIONS, create_client, eventually
from tools import SECONDS, GroupPlace

BUILD_SECONDS = 1800
FIRST, SECOND = REGIONS[:2]
ROLE = f"arn:aws:iam::{ACCOUNT}:role/app"
APP_SECRETS = f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:app/*"


def build(*command, cwd, error=AssertionError, **variables):
    """Returns the output of a build tool. Pass error=LookupError for a download, whose failure means that the machine lacks something."""
    done = subprocess.run([str(word) for word in command], cwd=cwd, env={**os.environ, **variables}, text=True, stdin=subprocess.DEVNULL,
                          capture_output=True, timeout=BUILD_SECONDS)
    if done.returncode != 0:
        raise error(f"{command}: {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-8000:]}")
    return done.stdout


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement} for statement in statements]})


class ClientPlace(GroupPlace):
    """A failover group whose clients run with the rights of a role."""

    def create_role(self, *actions):
        """Creates ROLE, which may list all secrets and use these actions on app/*. Returns the access key of a user who may only assume ROLE."""
        iam = self.root_client("iam")
        iam.create_role(RoleName="app", AssumeRolePolicyDocument=policy({"Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}))
        iam.put_role_policy(RoleName="app", PolicyName="secrets", PolicyDocument=policy(
            {"Action": ["secretsmanager:ListSecrets", "secretsmanager:BatchGetSecretValue"], "Resource": "*"},
            {"Action": [f"secretsmanager:{action}" for action in actions], "Resource": APP_SECRETS}))
        iam.create_user(UserName="app")
        iam.put_user_policy(UserName="app", PolicyName="assume", PolicyDocument=policy({"Action": "sts:AssumeRole", "Resource": ROLE}))
        key = iam.create_access_key(UserName="app")["AccessKey"]

        def knows_role(region):
            sts = create_client("sts", region_name=region, endpoint_url=self.endpoint(region), aws_access_key_id=key["AccessKeyId"],
                                aws_secret_access_key=key["SecretAccessKey"])
            try:
                return sts.assume_role(RoleArn=ROLE, RoleSessionName="probe")
            except ClientError:
                return False
        # The primary checks a forwarded write against its own identities, and new identities need a second or two to reach another region.
        eventually(lambda: knows_role(SECOND), every=0.2, what=f"the role in {SECOND}")
        return key["AccessKeyId"], key["SecretAccessKey"]

    def run_through_switchover(self, *command, **variables):
        """Runs a program without the root's access key, so the variables or a profile must provide credentials."""
        env = {name: value for name, value in self.environment().items() if name not in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
        with tempfile.TemporaryFile("w+") as errors, subprocess.Popen(command, cwd=self.home, env={**env, **variables}, text=True,
                                                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors) as process:
            timeout = threading.Timer(SECONDS, process.kill)
            timeout.start()
            try:
                assert process.stdout.readline() == "ready\n", "the program failed before the switchover"
                self.switch_over()
                assert (process.communicate("\n")[0], process.returncode) == ("ok\n", 0), "the program failed after the switchover"
            finally:
                timeout.cancel()
                process.kill()
                errors.seek(0)
                print(errors.read())
        for stage, value in ("AWSCURRENT", "after"), ("AWSPREVIOUS", "before"):
            assert self.client(SECOND).get_secret_value(SecretId="app/db", VersionStage=stage)["SecretString"] == value

    def run_with_profile(self, *command):
        """Runs a program through a switchover. Its SDK finds ROLE in the default profile, and assumes the role by itself.

        The SDK for Go needs AWS_ENDPOINT_URL_STS for that, because it creates the profile's STS client before it reads AWS_ENDPOINT_URL.
        """
        key_id, key = self.create_role("CreateSecret", "DeleteSecret", "DescribeSecret", "GetSecretValue", "PutSecretValue")
        (self.home / ".aws").mkdir()
        (self.home / ".aws/config").write_text(f"[default]\nrole_arn = {ROLE}\nrole_session_name = test\nsource_profile = user\n"
                                               f"[profile user]\naws_access_key_id = {key_id}\naws_secret_access_key = {key}\n")
        self.run_through_switchover(*command, SESSION_ARN=f"arn:aws:sts::{ACCOUNT}:assumed-role/app/test")
