"""Clients that are written in Go work unchanged through a switchover: AWS's SDK and caching library, External Secrets, sops and gomplate.
The modules in tools/go pin the versions of the libraries."""
import pytest

from cluster import BINARY
from compiled_clients import FIRST, ROLE, ClientPlace, build
from machine import lacks
from programs import cached, find_go, find_program
from tools import HERE

SOURCES = HERE / "go"
GOMPLATE = "4.3.3"
# The compiler's flags turn off optimization and debugging information, which shortens the first build.
GO_SETTINGS = {"CGO_ENABLED": "0", "GOFLAGS": "-buildvcs=false '-gcflags=all=-N -l -dwarf=false'", "GOTELEMETRY": "off"}


def run_go(*arguments, cwd=SOURCES, **options):
    return build(find_go(), *arguments, cwd=cwd, **GO_SETTINGS, **options)


def build_module(name, folder):
    """Go's build cache holds the dependencies, and notices changed sources."""
    run_go("list", "-deps", cwd=SOURCES / name, error=LookupError)  # This downloads only the modules that the build needs.
    assert build(find_go().with_name("gofmt"), "-l", ".", cwd=SOURCES / name) == ""
    run_go("build", "-o", folder / name, cwd=SOURCES / name)
    run_go("vet", cwd=SOURCES / name)
    return folder / name


def install_gomplate(folder):
    """Neither Debian nor conda-forge has gomplate."""
    run_go("install", f"github.com/hairyhenderson/gomplate/v4/cmd/gomplate@v{GOMPLATE}", error=LookupError, GOBIN=str(folder))


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """Returns a function that finds a program by its name. All programs are built before the first test leaves the network."""
    folder, found = tmp_path_factory.mktemp("go"), {}
    for name, prepare in {"sdk": lambda: build_module("sdk", folder), "external_secrets": lambda: build_module("external_secrets", folder),
                          "sops": lambda: find_program("sops", "go-sops"),
                          "gomplate": lambda: cached(f"gomplate-{GOMPLATE}", "gomplate", install_gomplate)}.items():
        try:
            found[name] = prepare()
        except LookupError as error:
            found[name] = error
    return lambda name: lacks(f"{name}: {found[name]}") if isinstance(found[name], LookupError) else found[name]


@pytest.fixture
def place(program):
    with ClientPlace() as running:
        yield running


@pytest.mark.parametrize("scenario", ["sdk", "cache"])
def test_aws_library(program, place, scenario):
    place.run_with_profile(program("sdk"), scenario)


@pytest.mark.parametrize("own_variables", [False, True], ids=["standard_variables", "own_variables"])
def test_external_secrets(program, place, nowhere, own_variables):
    client = place.client(FIRST)
    client.create_secret(Name="app/login", SecretString='{"password": "old"}')
    client.put_secret_value(SecretId="app/login", SecretString='{"password": "new", "server": {"port": 5432}}')
    client.create_secret(Name="forbidden", SecretString="outside the role's policy")
    for i in range(25):
        client.create_secret(Name=f"app/many/{i}", SecretString=str(i), Tags=[{"Key": "team", "Value": "odd" if i % 2 else "even"}])
    # Before the provider deletes a secret, it removes every region in ReplicationStatus. In a group, that list has the other members.
    key_id, key = place.create_role("GetSecretValue", "DescribeSecret", "CreateSecret", "PutSecretValue", "TagResource", "UntagResource",
                                    "DeleteResourcePolicy", "DeleteSecret", "RemoveRegionsFromReplication")
    endpoints = {}
    if own_variables:
        endpoints = {name: nowhere for name in place.env() if name.startswith("AWS_ENDPOINT_URL")}
        endpoints.update(AWS_SECRETSMANAGER_ENDPOINT=place.endpoint(FIRST), AWS_STS_ENDPOINT=place.endpoint(FIRST))
    place.run_through_switchover(program("external_secrets"), STORE_KEY_ID=key_id, STORE_KEY=key, STORE_ROLE=ROLE, **endpoints)
    names = {secret["Name"] for secret in client.list_secrets()["SecretList"] if not secret["Name"].startswith("app/many/")}
    assert names == {"app/db", "app/login", "forbidden"}


def test_sops(program, place):
    """sops uses only KMS. A key belongs to no failover group, so it must keep working in its region when the group's primary leaves."""
    def sops(*arguments):
        return place.run(program("sops"), *arguments, SOPS_DISABLE_VERSION_CHECK="true")

    place.client(FIRST).create_secret(Name="app/db", SecretString="before")
    arn = place.root_client("kms").create_key()["KeyMetadata"]["Arn"]
    file = place.home / "secrets.yaml"
    file.write_text("password: hunter2\n")
    sops("encrypt", "--in-place", "--kms", arn, "--encryption-context", "service:app", file)
    assert sops("decrypt", file) == "password: hunter2\n"

    place.switch_over()
    assert sops("decrypt", file) == "password: hunter2\n"
    sops("set", file, '["password"]', '"hunter3"')
    sops("rotate", "--in-place", file)  # KMS encrypts a new data key.
    assert "hunter" not in file.read_text() and sops("decrypt", file) == "password: hunter3\n"


def test_gomplate(program, place):
    def render(url, template, status=0):
        return place.run(program("gomplate"), "--datasource", f"secret={url}", "--in", template, status=status).strip()

    def check(value):
        assert render("aws+sm:app/db", '{{ include "secret" }}') == value
        assert render("aws+sm:app/login?type=application/json", '{{ (ds "secret").user }}') == "admin"
        assert render("aws+sm:app/binary", '{{ include "secret" | base64.Encode }}') == "AAH+/w=="
        assert render("aws+sm:app/", '{{ include "secret" "db" }}') == value
        assert "file does not exist" in render("aws+sm:app/missing", '{{ include "secret" }}', status=1)

    client = place.client(FIRST)
    client.create_secret(Name="app/db", SecretString="before")
    client.create_secret(Name="app/login", SecretString='{"user": "admin"}')
    client.create_secret(Name="app/binary", SecretBinary=b"\x00\x01\xfe\xff")
    check("before")
    place.switch_over()
    client.put_secret_value(SecretId="app/db", SecretString="after")
    check("after")


@pytest.mark.parametrize("name, text, kind, secret", [
    ("a.env", "PASSWORD=hunter2\n", "env", "PASSWORD"),
    ("a.yaml", "password: hunter2\n", "env", "password"),
    ("a.json", '{"password": "hunter2"}', "json", "password"),
    ("a.ini", "[db]\npassword = hunter2\n", "env", "db"),
    ("s.yaml", "kind: Secret\nmetadata: {name: s}\nstringData: {password: hunter2}\n", "kubernetes", "s")])
def test_the_advice_for_importing_a_file_of_sops_works(program, place, name, text, kind, secret):
    file, config = place.home / name, place.folder / FIRST / "redoubt.conf"
    file.write_text(text)
    arn = place.root_client("kms").create_key()["KeyMetadata"]["Arn"]
    place.run(program("sops"), "encrypt", "--in-place", "--kms", arn, file)
    advice = place.run(BINARY, "import", kind, file, "--config", config, status=1).split("`")[1]
    command = advice.replace("sops", str(program("sops"))).replace("redoubt import", f"{BINARY} import").replace("FILE", name)
    place.run("sh", "-c", f"{command} --config {config}")
    assert "hunter2" in place.root_client("secretsmanager").get_secret_value(SecretId=secret)["SecretString"]
