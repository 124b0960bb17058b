"""Commands follow the proxy variables, the server follows [outbound], and imports follow the TLS variables of Vault's CLI."""
import os
import re
import shutil
import ssl
import subprocess
import urllib.parse
from unittest import mock

import botocore.httpsession
import botocore.utils
import pytest

from cluster import BINARY, Cluster, eventually
from databases import free_port, make_certificates, quiet
from outside import CREDENTIALS_PROGRAM, Bucket, Mock, Proxy, Sts, environment, redoubt, running
from test_authorities import system_trusts

EAST = "us-east-1"
NEW_KEY = ["-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-days", "30"]


@pytest.fixture(scope="module")
def region():
    with Cluster([EAST]) as cluster:
        yield cluster.start()


@pytest.fixture
def proxy():
    with running(Proxy()) as started:
        yield started


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """Two self-signed certificates: `server` for outside.test alone, and `client`."""
    folder = tmp_path_factory.mktemp("certificates")
    for name in "server", "client":
        quiet("openssl", "req", "-x509", *NEW_KEY, "-subj", f"/CN={name}", "-addext", "subjectAltName=DNS:outside.test",
              "-keyout", folder / f"{name}.key", "-out", folder / f"{name}.pem")
    (folder / "authorities" / "below").mkdir(parents=True)
    (folder / "authorities" / "README").write_text("This file has no certificate.")
    shutil.copy(folder / "client.pem", folder / "authorities" / "another")
    shutil.copy(folder / "server.pem", folder / "authorities" / "below" / "any name")
    (folder / "empty").mkdir()
    return folder


def tls_server(certificates, wants_client=False):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates / "server.pem", certificates / "server.key")
    if wants_client:
        context.load_verify_locations(certificates / "client.pem")
        context.verify_mode = ssl.CERT_REQUIRED
    return running(Mock(context))


# --- which proxy ---

def chosen(variables, urls):
    """Nothing is called: the program only prints its choice."""
    return subprocess.check_output([CREDENTIALS_PROGRAM, "proxy", *urls], env=variables, text=True, timeout=60).splitlines()


def chosen_by_botocore(variables, url):
    with mock.patch.dict(os.environ, variables, clear=True):
        found = botocore.httpsession.ProxyConfiguration(botocore.utils.get_environ_proxies(url)).proxy_url_for(url)
    parts = urllib.parse.urlsplit(found)
    return f"{parts.hostname}:{parts.port or {'http': 80, 'https': 443}[parts.scheme]}" if found else "direct"


BOTH = {"HTTPS_PROXY": "http://s.test:1", "HTTP_PROXY": "http://p.test:2"}


@pytest.mark.parametrize("variables", [
    {}, BOTH, {"https_proxy": "s.test:1"}, {"http_proxy": "//p.test"}, {"HTTPS_PROXY": "https://user:a%40b@s.test/"},
    {"ALL_PROXY": "http://a.test:1"}, {**BOTH, "https_proxy": "http://lower.test:3"}, {**BOTH, "https_proxy": ""},
    {**BOTH, "REQUEST_METHOD": "GET"}, {**BOTH, "NO_PROXY": "*", "no_proxy": "b.test"}, {**BOTH, "NO_PROXY": "*", "no_proxy": ""},
    *({**BOTH, "NO_PROXY": hosts}
      for hosts in ("*", "a.test", ".A.test", "x.test, b.a.test ,", "a.test:8443", "192.0.2.1", "[2001:db8::1]", "est", "."))])
def test_the_same_proxy_as_botocore(variables):
    urls = ["https://a.test", "http://a.test/x", "https://B.a.test", "https://ba.test", "https://a.test:8443", "https://b.test",
            "http://192.0.2.1:81", "https://[2001:db8::1]"]
    assert chosen(variables, urls) == [chosen_by_botocore(variables, url) for url in urls]


def test_loopback_and_listed_networks_are_direct():
    direct = ["http://127.0.0.1:7400", "https://127.8.0.1", "http://LOCALHOST:1", "http://[::1]:1", "http://0.0.0.0:1",
              "http://192.0.2.9", "http://b.a.test"]
    assert chosen({**BOTH, "NO_PROXY": "192.0.2.0/28,*.a.test"}, [*direct, "http://192.0.2.16"]) == ["direct"] * len(direct) + ["p.test:2"]


# --- commands ---

COMMANDS = {
    "endpoint": lambda url, config, ca: ["status", "--endpoint", url],
    "import aws": lambda url, config, ca: ["import", "aws", "--from", url, "--config", config],
    "import vault": lambda url, config, ca: ["import", "vault", "--from", url, "--config", config],
    "bucket": lambda url, config, ca: ["backup", "list", "--from", f"s3://bucket?endpoint={url}&ca={ca}", "--config", config],
}


def signed(home, region, **variables):
    return environment(home, AWS_ACCESS_KEY_ID=region.access_key, AWS_SECRET_ACCESS_KEY=region.secret_key, AWS_REGION=EAST,
                       VAULT_TOKEN="t", **variables)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("variable", ["HTTPS_PROXY", "http_proxy"])
def test_commands_use_the_proxy(region, proxy, certificates, tmp_path, command, variable):
    scheme, ca = variable.split("_")[0].lower(), certificates / "server.pem"
    proxy.login = "me:p@ss"
    env = signed(tmp_path, region, AWS_CA_BUNDLE=ca, VAULT_CACERT=ca, **{variable: f"http://me:p%40ss@localhost:{proxy.port}"})
    with tls_server(certificates) if scheme == "https" else running(Mock()) as server:
        _, printed = redoubt(env, *COMMANDS[command](f"{scheme}://outside.test:{server.port}", region.config(EAST), ca))
    assert set(server.calls) == {f"outside.test:{server.port}"}, printed


@pytest.mark.parametrize("is_trusted", [True, False])
def test_the_system_vouches_for_a_proxy_with_tls(region, tmp_path, is_trusted):
    make_certificates(tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem", tmp_path / "server.key")
    begin = system_trusts(tmp_path / "ca.pem", tmp_path) if is_trusted else []
    with running(Proxy(context)) as proxy, running(Mock()) as server:
        done = subprocess.run([*begin, BINARY, "node", "list", "--endpoint", f"http://outside.test:{server.port}"], capture_output=True, text=True,
                              env=signed(tmp_path, region, HTTP_PROXY=f"https://localhost:{proxy.port}"), timeout=60)
    assert bool(server.calls) == is_trusted and (is_trusted or "through the proxy localhost" in done.stderr), done.stderr


def test_a_failure_names_the_proxy_without_its_password(region, proxy, tmp_path):
    proxy.login, closed = "me:right", free_port()
    for scheme in "http", "https":
        for value, words in ((f"me:hidden@127.0.0.1:{proxy.port}", f"the proxy 127.0.0.1:{proxy.port} refused the call (HTTP status 407)"),
                             (f"me:hidden@127.0.0.1:{closed}", f"the proxy 127.0.0.1:{closed} cannot be reached"),
                             ("socks5://me:hidden@127.0.0.1:1", f"{scheme}_proxy must be a proxy's URL")):
            env = signed(tmp_path, region, **{f"{scheme}_proxy": value})
            status, printed = redoubt(env, "node", "list", "--endpoint", f"{scheme}://outside.test:1")
            assert status == 1 and words in printed and "hidden" not in printed


def test_commands_reach_their_own_node_directly(region, proxy, tmp_path):
    env = signed(tmp_path, region, HTTP_PROXY=proxy.url, HTTPS_PROXY=proxy.url)
    region.client(EAST).create_secret(Name="exported", SecretString="value")
    for command in (["node", "list", "--endpoint", region.endpoint(EAST)], ["health", "--config", region.config(EAST)],
                    ["export", "secrets", "--as", "plain-json", "--config", region.config(EAST)]):
        status, printed = redoubt(env, *command)
        assert status == 0, printed
    assert not proxy.calls


# --- the server ---

def test_the_server_uses_its_setting_and_not_the_variables(proxy, tmp_path):
    (tmp_path / "token").write_text("the.token")
    with running(Proxy()) as unused, running(Bucket()) as bucket, running(Sts()) as sts, running(Bucket()) as audit, Cluster([EAST]) as cluster:
        audit.serve = lambda request, body: request.answer(200)
        config = cluster.config(EAST)
        text = re.sub(r"log_level = \w+", "log_level = info", config.read_text())
        config.write_text(f"{text}\n[outbound]\nproxy = {proxy.url}\n[audit]\nhttp = http://audit.test:{audit.port}/\n"
                          f"[backup]\ntarget = s3://bucket?endpoint=http://bucket.test:{bucket.port}\n")
        env = environment(tmp_path, AWS_WEB_IDENTITY_TOKEN_FILE=tmp_path / "token", AWS_ROLE_ARN="arn:aws:iam::210987654321:role/pod",
                          AWS_ENDPOINT_URL_STS=f"http://sts.test:{sts.port}")
        status, printed = redoubt({**env, "HTTP_PROXY": unused.url}, "config", "check", "--config", config)
        assert status == 0 and bucket.calls, printed
        cluster.start(env={**{name: "" for name in os.environ if name.startswith("AWS_")}, **env, "HTTP_PROXY": unused.url, "NO_PROXY": "*"})
        cluster.client(EAST).create_secret(Name="app/db", SecretString="value")
        eventually(lambda: "backup.proven" in cluster.tail(EAST, 10 ** 6), what="a backup that the server's child process has verified")
        assert set(proxy.calls) == {"audit.test", "bucket.test", "sts.test"} and not unused.calls
        assert len(sts.calls) == 3, "the check, the server and its child get one key each"
        status, printed = redoubt(env, "backup", "list", "--config", config)
        assert status == 0, printed


@pytest.mark.parametrize("value, words", [("environment", None), ("proxy.test:3128", "must be http://HOST:PORT"),
                                          ("http://me:hidden@proxy.test:3128", "must not hold a password")])
def test_the_setting_is_checked(region, tmp_path, value, words):
    config = region.config(EAST).with_name("proxy.conf")
    config.write_text(f"{region.config(EAST).read_text()}\n[outbound]\nproxy = {value}\n")
    status, printed = redoubt(environment(tmp_path), "config", "check", "--config", config)
    assert (status == 1 and words in printed and "hidden" not in printed) if words else status == 0, printed


# --- Vault ---

NAMED = {"VAULT_TLS_SERVER_NAME": "outside.test"}
CLIENT = {"VAULT_CLIENT_CERT": "@/client.pem", "VAULT_CLIENT_KEY": "@/client.key"}


@pytest.mark.parametrize("variables, wants_client, refusal", [
    ({"VAULT_CACERT": "@/server.pem"}, False, "for another name"),
    ({"VAULT_CACERT": "@/server.pem", **NAMED}, False, None),
    ({"VAULT_CACERT": "@/server.pem", "VAULT_TLS_SERVER_NAME": "another.test"}, False, "for another name"),
    ({"VAULT_CAPATH": "@/authorities", **NAMED}, False, None),
    ({"VAULT_CAPATH": "@/authorities", "VAULT_CACERT": "@/client.pem", **NAMED}, False, "not from a trusted CA"),
    ({"VAULT_CAPATH": "@/empty", **NAMED}, False, "VAULT_CAPATH has no certificate"),
    ({"BAO_CACERT_BYTES": "PEM", "VAULT_CAPATH": "@/empty", **NAMED}, False, None),
    ({"VAULT_CACERT": "@/server.pem", **NAMED, **CLIENT}, True, None),
    ({"VAULT_CACERT": "@/server.pem", **NAMED}, True, "at https://127.0.0.1"),
    ({"VAULT_CLIENT_CERT": "@/client.pem"}, True, "needs both"),
    ({"VAULT_SKIP_VERIFY": "true"}, False, None),
    ({"VAULT_SKIP_VERIFY": "False"}, False, "not from a trusted CA"),
    ({"VAULT_SKIP_VERIFY": "perhaps"}, False, "must be true or false"),
])
def test_vaults_tls_variables(region, certificates, tmp_path, variables, wants_client, refusal):
    given = {name: (certificates / "server.pem").read_text() if value == "PEM" else value.replace("@", str(certificates))
             for name, value in variables.items()}
    with tls_server(certificates, wants_client) as server:
        _, printed = redoubt(signed(tmp_path, region, VAULT_ADDR=server.url, **given), "import", "vault", "--config", region.config(EAST))
    assert server.calls == ([] if refusal else [f"127.0.0.1:{server.port}"]) and (refusal or "Vault says 403") in printed, printed
    assert ("warning" in printed) == (variables.get("VAULT_SKIP_VERIFY") == "true")


def test_vaults_own_proxy_with_a_server_name(region, proxy, certificates, tmp_path):
    with tls_server(certificates) as server:
        env = signed(tmp_path, region, VAULT_ADDR=f"https://vault.test:{server.port}", VAULT_CACERT=certificates / "server.pem", **NAMED,
                     VAULT_PROXY_ADDR=proxy.url, HTTPS_PROXY=f"127.0.0.1:{free_port()}", NO_PROXY="*")
        _, printed = redoubt(env, "import", "vault", "--config", region.config(EAST))
    assert proxy.calls == ["vault.test"] and server.calls == [f"vault.test:{server.port}"], printed
