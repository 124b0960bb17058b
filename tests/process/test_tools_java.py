"""Runs the AWS SDK for Java v2, AWS's caching library and JDBC driver, and Spring Cloud AWS through a switchover.

tools/java/pom.xml pins the versions. Each program finds Redoubt through the usual environment variables alone.
"""
import functools
import json
import shutil
import subprocess

import pytest

import databases
from account_copies import allow, may, policy
from cluster import REGIONS, eventually
from living_client import allow_on_group, create_user, living_client
from machine import lacks
from programs import INSTALL_SECONDS, version_of
from tools import HERE, GroupPlace, Place

EAST, WEST = REGIONS[:2]
ALL_BYTES = bytes(range(256))
TEXT = 'pässwörd "with" \\ and \U0001f511'


@pytest.fixture(scope="module")
def class_path(tmp_path_factory):
    """Builds a copy of the Maven project before the first test leaves the network. Maven keeps the downloads in its own cache."""
    if version_of("mvn", "--version") < (3, 10):
        lacks("Maven 3.10")
    folder = tmp_path_factory.mktemp("java")
    shutil.copytree(HERE / "java", folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("target"))
    subprocess.run(["mvn", "--batch-mode", "--quiet", "compile", "dependency:build-classpath", "-Dmdep.outputFile=libraries"], cwd=folder,
                   stdin=subprocess.DEVNULL, check=True, timeout=INSTALL_SECONDS)
    return f"{folder / 'target' / 'classes'}:{(folder / 'libraries').read_text()}"


@pytest.fixture
def place(class_path):
    with GroupPlace() as running:
        yield running


def start(class_path, place, program, **variables):
    """Starts one of the programs. Java ignores HOME, so the command names the home folder."""
    return living_client(place, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Duser.home={place.home}", "-cp", class_path,
                         f"clients.{program}", **variables)


@pytest.fixture
def java(class_path, place):
    return functools.partial(start, class_path, place)


def test_sdk_secrets(place, java):
    names = [f"app/{number}" for number in range(5)]

    def check_pages_and_errors():
        pages = sdk("list")
        assert [len(page) for page in pages] == [2, 2, 1] and sorted(sum(pages, [])) == names
        pages = sdk("batch", "app/")
        assert [len(page) for page in pages] == [2, 2, 1] and sum(pages, []) == [TEXT] * 5
        assert sdk.error("get", "app/missing") == sdk.error("put", "app/missing", "value") == "ResourceNotFoundException"
        assert sdk.error("create", names[0], "value") == "ResourceExistsException"

    with java("Sdk") as sdk:
        arn, *_ = [sdk("create", name, TEXT) for name in names]
        first = place.client(EAST).get_secret_value(SecretId=arn)
        assert first["SecretString"] == sdk("get", arn) == sdk("get-async", arn) == TEXT
        assert sdk("created", arn) == pytest.approx(place.client(EAST).describe_secret(SecretId=arn)["CreatedDate"].timestamp() * 1000, abs=1)
        check_pages_and_errors()

        place.switch_over()
        check_pages_and_errors()
        second = sdk("put", arn, "second")
        assert sdk("get", arn) == sdk("get-async", arn) == place.client(WEST).get_secret_value(SecretId=names[0])["SecretString"] == "second"
        assert sdk("get-stage", arn, "AWSPREVIOUS") == TEXT
        assert sorted(sdk("versions", arn)) == sorted([first["VersionId"], second])
        assert sdk("delete", arn) == names[0]
        assert sdk.error("get", arn) == "InvalidRequestException"


def test_sdk_keys_and_binary_secrets(place, java):
    with java("Sdk") as sdk:
        key = sdk("create-key")
        ciphertext = sdk("encrypt", key, ALL_BYTES.hex(), "test")
        sdk("create-binary", "own/key", ALL_BYTES.hex(), key)
        assert place.client(EAST).describe_secret(SecretId="own/key")["KmsKeyId"] == key
        sdk("create-binary", "app/before", ALL_BYTES.hex(), "alias/aws/secretsmanager")

        place.switch_over()
        assert sdk("decrypt", ciphertext, "test") == ALL_BYTES.hex()
        assert sdk.error("decrypt", ciphertext, "another purpose") == "InvalidCiphertextException"
        assert sdk.error("encrypt", "alias/missing", "00", "test") == "NotFoundException"
        sdk("create-binary", "app/after", ALL_BYTES.hex(), "alias/aws/secretsmanager")
        assert sdk("get-binary", "own/key") == sdk("get-binary", "app/before") == sdk("get-binary", "app/after") == ALL_BYTES.hex()
        assert place.client(WEST).get_secret_value(SecretId="app/after")["SecretBinary"] == ALL_BYTES


def test_sdk_role_session(place, java):
    """The user may only assume the role. The session that began before the switchover can write after it."""
    place.client(EAST).create_secret(Name="app/key", SecretString="first")
    user, iam = create_user(place, policy(may("sts:AssumeRole"))), place.root_client("iam")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": iam.get_user(UserName="application")["User"]["Arn"]}})
    role = iam.create_role(RoleName="writer", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="writer", PolicyName="own", PolicyDocument=allow_on_group("GetSecretValue", "PutSecretValue"))
    with java("Sdk", **user) as sdk:
        # Secrets Manager's model has no class for AccessDeniedException, so the SDK raises the service's base class.
        assert sdk.error("get", "app/key") == "SecretsManagerException"
        assert sdk("assume", role).endswith(":assumed-role/writer/java")
        assert sdk("get", "app/key") == "first"

        place.switch_over()
        sdk("put", "app/key", "second")
        assert sdk("get", "app/key") == place.client(WEST).get_secret_value(SecretId="app/key")["SecretString"] == "second"
        assert sdk.error("delete", "app/key") == "SecretsManagerException"


def test_sdk_needs_a_trust_store_for_tls(class_path):
    """The SDK for Java ignores AWS_CA_BUNDLE."""
    with Place("--tls", regions=[EAST]) as place:
        with start(class_path, place, "Sdk", AWS_MAX_ATTEMPTS="1") as sdk:
            assert sdk.error("create", "key", TEXT) == "SdkClientException"
        place.run("keytool", "-importcert", "-noprompt", "-alias", "redoubt", "-file", place.env()["AWS_CA_BUNDLE"], "-keystore", "trust.p12",
                  "-storepass", "changeit")
        options = "-Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=changeit"
        with start(class_path, place, "Sdk", JAVA_TOOL_OPTIONS=options) as sdk:
            sdk("create", "key", TEXT)
            assert sdk("get", "key") == sdk("get-async", "key") == TEXT


def test_caching_library(place, java):
    client = place.client(EAST)
    client.create_secret(Name="app/key", SecretString=TEXT)
    client.create_secret(Name="app/binary", SecretBinary=ALL_BYTES)
    with java("Cache", **create_user(place, allow_on_group("DescribeSecret", "GetSecretValue"))) as cache:
        assert cache("get", "app/key") == cache("get-expiring", "app/key") == TEXT
        assert cache("get-binary", "app/binary") == ALL_BYTES.hex()
        assert cache.error("get", "app/missing") == "ResourceNotFoundException"

        place.switch_over()
        client.put_secret_value(SecretId="app/key", SecretString="second")
        eventually(lambda: cache("get-expiring", "app/key") == "second", every=0.1, what="the cache's entry expires")
        assert cache("get", "app/key") == TEXT
        assert cache("refresh", "app/key") is True
        assert cache("get", "app/key") == "second"


def test_spring_cloud_aws(place, java):
    client = place.client(EAST)
    client.create_secret(Name="app/database", SecretString=json.dumps({"username": "app", "password": "first"}))
    client.create_secret(Name="app/token", SecretString=TEXT)
    (place.home / "application.properties").write_text(
        "spring.config.import=aws-secretsmanager:app/database?prefix=database.;app/token,optional:aws-secretsmanager:app/missing\n"
        "spring.cloud.aws.secretsmanager.reload.strategy=refresh\n"
        "spring.cloud.aws.secretsmanager.reload.period=500ms\n")
    with java("Spring", **create_user(place, allow_on_group("GetSecretValue"))) as application:
        assert application("property", "database.username") == "app"
        assert application("property", "token") == TEXT
        assert application("bound-password") == "first"

        place.switch_over()
        client.put_secret_value(SecretId="app/database", SecretString=json.dumps({"username": "app", "password": "second"}))
        eventually(lambda: application("bound-password") == "second", every=0.2, what="the application reloads the secret")


@pytest.mark.parametrize("strategy, users", [("single-user", ["app", "app"]), ("alternating-users", ["app_clone", "app"])])
def test_jdbc_driver_through_rotations(place, java, strategy, users):
    """The driver caches a secret for an hour, and reads it again only when the database refuses the cached password."""
    client = place.client(EAST)

    def rotate():
        version = client.rotate_secret(SecretId=arn, RotationLambdaARN=f"redoubt-{strategy}", RotationRules={"AutomaticallyAfterDays": 30})
        eventually(lambda: client.get_secret_value(SecretId=arn)["VersionId"] == version["VersionId"], every=0.1, what="the rotation ends")
        return json.loads(client.get_secret_value(SecretId=arn)["SecretString"])

    with databases.Postgres() as postgres, java("Jdbc", **create_user(place, allow_on_group("DescribeSecret", "GetSecretValue"))) as driver:
        postgres.run("CREATE ROLE app LOGIN PASSWORD 'first'")
        master = client.create_secret(Name="app/master", SecretString=json.dumps(postgres.secret(databases.ADMIN, databases.ADMIN_PASSWORD)))["ARN"]
        arn = client.create_secret(Name="app/db", SecretString=json.dumps(postgres.secret("app", "first", masterarn=master)))["ARN"]
        client.put_resource_policy(SecretId=master, ResourcePolicy=policy(
            allow("secretsmanager:GetSecretValue", {"Service": "secretsmanager.amazonaws.com"}, ArnEquals={"aws:SourceArn": arn})))

        def check_logins():
            """The driver accepts a URL, or the name of a secret that has the host, the port and the database."""
            for url in f"jdbc-secretsmanager:postgresql://localhost:{postgres.port}/postgres", "app/db":
                assert driver("log-in", url, "app/db") == "app"

        check_logins()
        before = rotate()
        # With alternating users, the driver's cached password stays valid until the second rotation.
        assert postgres.can_log_in("app", "first") == (strategy == "alternating-users")
        check_logins()

        place.switch_over()
        after = rotate()
        assert [before["username"], after["username"]] == users
        assert not postgres.can_log_in("app", "first") and not postgres.can_log_in("app", before["password"])
        check_logins()
