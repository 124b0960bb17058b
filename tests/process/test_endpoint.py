"""The public URL, the clients' authorities, and the machines that follow both (docs/endpoint.md). test_production_endpoint.py types that page."""
import contextlib
import datetime
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time
import urllib.request

import pytest

import groups
from administrator import records
from app_commands import without
from certificates import DER
from cluster import BINARY, eventually
from databases import free_port
from groups import EAST, EUROPE, WEST
from machine import lacks
from manual import sections
from public_endpoint import Company, Deployment
from settings import edit

OLD, NEW = "127.0.0.2", "127.0.0.3"
API_EXPIRY = 'redoubt_certificate_expiry_timestamp_seconds{certificate="api"}'


@pytest.fixture
def site():
    with Deployment([EAST, WEST]) as deployment:
        deployment.start().client(EAST).create_secret(Name="app/db", SecretString="first")
        yield deployment.publish(deployment.old)


def reads(host, *options):
    return host.run("secret", "get", "app/db", *options).strip() == "first"


def follows(site, host, name):
    eventually(lambda: reads(host) and site.machines()[name] == "current", 40, 0.2, f"{name} is current")


def becomes(site, **states):
    eventually(lambda: site.machines() == states, what=f"the states {states}")


def count(host):
    return (host.folder / "ca.crt").read_text().count("BEGIN CERTIFICATE")


def test_a_new_name(site):
    web, idle = site.enrol("web"), site.enrol("idle", "--url", f"{EAST}={site.old.url}/")
    pinned = site.enrol("pinned", "--url", f"{EAST}={site.endpoint(EAST)}")
    assert web.settings()["endpoints"] == [f"{EAST}={site.old.url}"]
    refusal = site.refusal("config", "set", f"api.public_url={site.new.url}")
    assert "the machines idle, web." in refusal and f"api.public_url={site.new.url},{site.old.url}" in refusal
    assert "the machines idle, web." in site.refusal("config", "unset", "api.public_url")
    with subprocess.Popen(["timeout", "60", BINARY, "secret", "watch", "app/db"], env=web.env, stdout=subprocess.PIPE, text=True) as watcher:
        try:
            assert "Reset" in watcher.stdout.readline()
            site.publish(site.new, site.old)
            becomes(site, idle="outdated", pinned="current", web="outdated")
            follows(site, web, "web")
            assert web.settings()["endpoints"] == [f"{EAST}={site.new.url}"] and reads(web, "--endpoint", site.old.url, "--region", EAST)
            assert "the machine idle." in site.refusal("config", "set", f"api.public_url={site.new.url}", "--dry-run")
            site.admin("config", "set", f"api.public_url={site.new.url}", "--accept-lockout")
            site.old.targets = []
            time.sleep(0.5)
            site.client(EAST).put_secret_value(SecretId="app/db", SecretString="first")
            assert any("Value" in line for line in watcher.stdout), "a running program has kept the former URL"
        finally:
            watcher.terminate()
    assert reads(web) and reads(pinned) and pinned.settings()["endpoints"] == [f"{EAST}={site.endpoint(EAST)}"]
    idle.refusal("secret", "get", "app/db", "--timeout", "1s")
    follows(site, pinned, "pinned")
    follows(site, web, "web")
    assert site.machines()["idle"] == "outdated"
    eventually(lambda: site.findings()["machines_outdated"]["what"].startswith("1 machine"), every=0.5)
    site.admin("machine", "revoke", "idle")
    shutil.rmtree(idle.folder)
    assert reads(site.enrol("idle"))
    eventually(lambda: reads(idle) and "machines_outdated" not in site.findings(), 30, 0.5)


def test_a_machine_stays_until_it_reaches_the_new_name(site):
    web, targets, site.new.targets = site.enrol("web"), site.new.targets, []
    site.admin("config", "set", f"api.public_url={site.new.url},{site.old.url}")
    becomes(site, web="outdated")
    eventually(lambda: reads(web) and (web.folder / "unfinished").exists())
    assert web.settings()["endpoints"] == [f"{EAST}={site.old.url}"] and site.machines() == {"web": "outdated"}
    site.new.targets = targets
    follows(site, web, "web")
    assert not (web.folder / "unfinished").exists()


def test_the_move_to_another_authority_in_every_wrong_order(site):
    web, direct, company = site.enrol("web"), site.enrol("direct", "--nodes"), site.company
    pair = company.issue("unknown.invalid", OLD)
    assert direct.settings()["endpoints"][-1] == f"{EAST}={site.old.url}"
    shell = site.admin("user", "create", "ann", "--policy", "AdministratorAccess", "--env")
    assert f"AWS_ENDPOINT_URL={site.old.url}\n" in shell and site.admin("console").startswith(f"{site.old.url}/console/#link=")

    assert "do not trust (CN=company)" in site.refusal("certificate", "install", *pair)
    assert "the only authority" in site.refusal("authority", "remove", "deployment")
    assert "no root certificate" in site.refusal("authority", "add", pair[0])
    assert company.id in site.admin("authority", "add", company.path)
    assert "the machines direct, web," in site.refusal("certificate", "install", *pair)
    assert "the machines direct, web," in site.refusal("authority", "remove", "deployment")
    follows(site, web, "web")
    direct.run("machine", "renew", "--if-due")
    becomes(site, web="current", direct="current")
    assert count(web) == 2
    assert re.search(f"of {EAST} because its chain ends.* of {WEST} because", site.refusal("authority", "remove", "deployment", "--accept-lockout"))
    for files, reason in ((company.issue(NEW), f"lacks the name {OLD}"), (company.issue(OLD, has_chain=False), "CN=company servers"),
                          (company.issue(OLD, days=(-9, -1)), "expired"), ((pair[0], company.issue(OLD)[1]), "does not have the private key")):
        assert reason in site.refusal("certificate", "install", *files)
    site.admin("certificate", "install", *pair)
    assert "certificate_authorities_differ" in site.findings() and WEST in site.refusal("authority", "remove", "deployment")
    site.admin("certificate", "install", *pair, at=WEST)
    site.admin("authority", "remove", "deployment")
    eventually(lambda: reads(web) and count(web) == 1)
    assert reads(direct) and reads(site.enrol("late"))
    assert f"lacks the name {NEW}" in site.refusal("config", "set", f"api.public_url={site.new.url},{site.old.url}")

    # The certificate has none of the node's own names, but commands on the node need no balancer.
    listed = subprocess.run(["sh", "-ec", f"{shell}\n{BINARY} secret list"], env=without(os.environ, "AWS_"), capture_output=True, text=True)
    assert "app/db" in listed.stdout, listed
    targets, site.old.targets = site.old.targets, []
    assert site.admin("secret", "get", "app/db").strip() == "first" and "first" in site.admin("export", "secrets", "--as", "plain-json")
    site.old.targets = targets

    site.admin("authority", "add", "deployment")
    for host in (web, direct):
        eventually(lambda: reads(host) and count(host) == 2)
    assert "the machine late," in site.refusal("certificate", "install", *(f"{path}.former" for path in site.files(EAST)))
    site.admin("certificate", "install", *(f"{path}.former" for path in site.files(EAST)), "--accept-lockout")
    assert site.client(EAST).get_secret_value(SecretId="app/db")["SecretString"] == "first"


def test_files_that_another_tool_replaces(site):
    """A running node keeps its certificate. After a restart it has only the new one, and is not ready until clients trust that."""
    def replace(pair):
        for source, path in zip(pair, site.files(EAST)):
            shutil.copyfile(source, path)
    web = site.enrol("web")
    replace(site.company.issue(OLD))
    eventually(lambda: "certificate_refused" in site.findings(), 30, 0.5)
    assert site.is_ready() and reads(web)
    site.stop(EAST)
    site.start(EAST, wait=False)
    eventually(lambda: "certificate_unfit" in site.findings() if site.health(EAST)[0] else False, 30, 0.2)
    assert not site.is_ready() and site.metric(EAST, "redoubt_api_certificate_unfit") == 1
    site.admin("authority", "add", site.company.path, at=WEST)
    eventually(site.is_ready)
    eventually(lambda: reads(web) and count(web) == 2)
    ends = site.metric(EAST, API_EXPIRY)
    replace(site.company.issue(OLD, days=(-1, 90)))
    eventually(lambda: site.metric(EAST, API_EXPIRY) > ends, 30, 0.5, "the renewal")


def test_a_late_renewal_does_not_displace_a_newer_certificate():
    """The only signer is frozen, so the node's own renewal is still under way when the files are replaced."""
    def is_renewing():
        with contextlib.suppress(OSError):  # a thread may end meanwhile
            return any("renewal" in path.read_text() for path in pathlib.Path(f"/proc/{site.processes[site.node(WEST)].pid}/task").glob("*/comm"))

    def presented():
        return ssl.get_server_certificate(("127.0.0.1", site.port_of(WEST)), timeout=30)

    def reload():
        done = site.log_path(WEST).read_text().count("server.certificate ")
        site.processes[site.node(WEST)].send_signal(signal.SIGHUP)
        eventually(lambda: site.log_path(WEST).read_text().count("server.certificate ") > done)
    with Deployment([EAST, WEST]) as site:
        edit(site.config(WEST), node={"log_level": "info"}, peer={"ca_key": None})
        site.start().publish(site.old).admin("authority", "add", site.company.path)
        eventually(lambda: groups.run(site, WEST, "certificate", "install", "--dry-run", *site.company.issue(OLD)).returncode == 0)
        renewed, pair = site.node_data(WEST) / "renewed-api.pem", site.company.issue(OLD)
        site.pause(EAST)
        renewed.unlink()
        eventually(is_renewing, 30, 0.05)
        for source, path in zip(pair, site.files(WEST)):
            shutil.copyfile(source, path)
        reload()
        assert site.files(WEST)[0].read_text().startswith(presented())
        site.resume(EAST)
        eventually(lambda: renewed.exists() and not is_renewing(), what="the end of the renewal")
        reload()
        assert site.files(WEST)[0].read_text().startswith(presented())


def test_certbot_installs_and_renews_a_certificate():
    """Pebble is the test server of Let's Encrypt. It accepts every challenge, so certbot gets a hook that does nothing in place of the DNS."""
    def certbot(words):
        options = (f"--server https://localhost:{port}/dir --config-dir etc --work-dir work --logs-dir logs --non-interactive --agree-tos "
                   "--register-unsafely-without-email")
        env = {"PATH": f"{pathlib.Path(BINARY).parent}:/usr/bin:/bin", "REQUESTS_CA_BUNDLE": str(site.company.path),
               "REDOUBT_CONFIG": str(site.config(EAST))}
        done = subprocess.run(f"{words} {options}", shell=True, cwd=site.folder, env=env, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done
        with socket.create_connection(("127.0.0.1", site.port_of(EAST))) as plain:
            with ssl.create_default_context(cadata=root).wrap_socket(plain, server_hostname="secrets.example.com") as connection:
                return connection.getpeercert()["serialNumber"]

    def fetch_root():
        with contextlib.suppress(OSError):
            context = ssl.create_default_context(cafile=site.company.path)
            return urllib.request.urlopen(f"https://localhost:{management}/roots/0", context=context, timeout=5).read().decode()
    if not shutil.which("pebble") or not shutil.which("certbot"):
        lacks("pebble and certbot")
    command = re.search(r"(?s)sudo (certbot .*?')\n", sections("endpoint.md")["Let certbot or cert-manager renew it"])[1]
    with Deployment() as site:
        port, management, (certificate, key) = free_port(), free_port(), site.company.issue("localhost")
        (site.folder / "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{port}", "managementListenAddress": f"127.0.0.1:{management}",
            "certificate": certificate, "privateKey": key}}))
        settings = {"PEBBLE_VA_ALWAYS_VALID": "1", "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}
        with subprocess.Popen(["/usr/bin/pebble", "-config", site.folder / "pebble.json"], env=settings, stdout=subprocess.DEVNULL) as pebble:
            try:
                (site.folder / "root.crt").write_text(root := eventually(fetch_root))
                site.start().admin("authority", "add", site.folder / "root.crt")
                first = certbot(re.sub(r"--dns-rfc2136 \S+ \S+", "--manual --preferred-challenges dns --manual-auth-hook true", command))
                assert certbot("certbot renew --force-renewal --no-random-sleep-on-renew") != first
            finally:
                pebble.kill()


def test_an_installation_goes_back_if_the_balancer_drops_the_node(site):
    site.admin("authority", "add", site.company.path)
    site.old.targets = [site.port_of(WEST)]
    assert "former certificate again" in site.refusal("certificate", "install", *site.company.issue(OLD))
    assert site.client(EAST).get_secret_value(SecretId="app/db")["SecretString"] == "first"
    forth, back = (event for event in records(site) if event["eventName"] == "InstallCertificate")
    own = hashlib.sha256(ssl.PEM_cert_to_DER_cert(site.files(EAST)[0].read_text())).hexdigest()[:16]
    new = forth["responseElements"]["certificate"]
    assert [event["responseElements"] for event in (forth, back)] == [{"certificate": new, "former": own}, {"certificate": own, "former": new}]
    assert forth["userIdentity"]["principalId"] == f"uid {os.getuid()}"


@pytest.mark.parametrize("is_protected", [True, False])
def test_a_site_that_has_missed_both_changes_teaches_no_machine(is_protected):
    """A machine that reaches the site must not learn the former URL or authority from it. The secret has a customer key."""
    with Deployment([EAST, WEST, EUROPE]) as site:
        site.start().wait_idle()
        if is_protected:
            site.admin("protect")
        key = site.client(EAST, service="kms", retries=5).create_key()["KeyMetadata"]["Arn"]
        site.client(EAST, retries=5).create_secret(Name="app/db", SecretString="first", KmsKeyId=key)
        web, pair = site.publish(site.old).enrol("web"), site.company.issue(OLD, NEW)
        decrypt = json.dumps({"Statement": [{"Effect": "Allow", "Action": "kms:Decrypt", "Resource": key}]})
        site.client(EAST, service="iam", retries=5).put_role_policy(RoleName="web", PolicyName="key", PolicyDocument=decrypt)
        site.admin("authority", "add", site.company.path)
        follows(site, web, "web")
        site.wait_idle().admin("certificate", "install", *pair, at=EUROPE)
        site.stop(EUROPE)
        site.old.targets, site.new.targets = ([site.port_of(EAST), site.port_of(WEST)] for _ in range(2))
        for region in (EAST, WEST):
            site.admin("certificate", "install", *pair, at=region)
        for words in (("authority", "remove", "deployment"), ("config", "set", f"api.public_url={site.new.url},{site.old.url}")):
            done = groups.run(site, EAST, *words)
            assert done.returncode == 0 and f"certificates of {EUROPE} were not checked" in done.stderr, done
        files = [f"{EAST}={site.new.url}"], 1
        eventually(lambda: reads(web) and (web.settings()["endpoints"], count(web)) == files, 40, 0.2)

        # The site starts while the others hang, and the balancer sends the machine there.
        for region in (EAST, WEST):
            site.pause(region)
        site.start(EUROPE, wait=False)
        site.new.targets = [site.port_of(EUROPE)]
        eventually(lambda: site.is_ready(EUROPE), 40, 0.2)
        web.run("machine", "renew", "--if-due")
        assert (web.settings()["endpoints"], count(web)) == files

        for region in (EAST, WEST):
            site.resume(region)
        eventually(lambda: site.admin("authority", "list", "--pem", at=EUROPE).count("BEGIN") == 1, 40, 0.2)
        site.wait_idle()
        follows(site, web, "web")


def test_a_node_that_has_stored_a_removal_teaches_no_machine_the_authority(site):
    """Each node applies a change up to a second after it has stored it. A machine that has dropped the authority calls within that time."""
    web, company = site.enrol("web"), site.company
    site.old.targets = [site.port_of(WEST)]
    for turn in range(3):
        site.admin("authority", "add", company.path)
        eventually(lambda: reads(web) and count(web) == 2)
        site.admin("config", "unset", f"authority.{company.id}")
        eventually(lambda: f"authority.{company.id}" not in site.admin("config", "list", at=WEST), every=0.01)
        (web.folder / "ca.crt").write_text(site.ca.read_text())
        web.run("machine", "renew")
        assert count(web) == 1, turn


def test_a_command_sees_the_change_that_was_typed_just_before_it(site):
    """A script leaves no time between two commands, but a node applies a change up to a second after it has stored it."""
    for turn in range(3):
        company = Company(site.folder, f"company-{turn}")
        pair = company.issue(OLD, NEW)
        site.admin("authority", "add", company.path)
        eventually(lambda company=company: f"authority.{company.id}" in site.admin("config", "list", at=WEST), every=0.01)
        site.admin("certificate", "install", *pair, "--dry-run", at=WEST)
    for turn, region in enumerate([EAST, EAST, WEST, WEST]):
        first, second = (site.old, site.new) if turn % 2 else (site.new, site.old)
        site.admin("config", "set", f"api.public_url={first.url},{second.url}", at=region)
        assert first.url in site.admin("user", "create", f"user-{turn}", "--env", at=region)


def test_a_link_to_the_console_works_without_the_balancer(site):
    site.old.targets = []
    done = groups.run(site, EAST, "console")
    own = re.search(r"begin the link with (\S+) instead", done.stderr)[1]
    with urllib.request.urlopen(done.stdout.strip().replace(site.old.url, own), context=ssl.create_default_context(cafile=site.ca)) as page:
        assert "<script" in page.read().decode()


def test_a_machine_keeps_an_authority_that_a_person_has_added(site):
    web, own = site.enrol("web"), Company(site.folder, "own").root.pem
    with (web.folder / "ca.crt").open("a") as file:
        file.write(own)
    for words, is_done in ((("add", "system"), lambda: count(web) > 10), (("remove", "system"), lambda: count(web) == 2)):
        site.admin("authority", *words)
        eventually(lambda: reads(web) and is_done())
        assert own in (web.folder / "ca.crt").read_text()


def test_files_as_people_save_them():
    with Deployment() as site:
        company, (certificate, key) = site.company, site.company.issue("localhost")
        site.start()
        for content in (company.root.x509.public_bytes(DER), company.root.pem.replace("\n", "\r\n").encode("utf-16"),
                        f"Bag Attributes\n{company.issuer.pem}subject=company\n{company.root.pem}".encode("utf-8-sig")):
            company.path.write_bytes(content)
            assert [row["id"] for row in json.loads(site.admin("authority", "add", company.path, "--json"))["authorities"]] == [company.id]
        both = site.folder / "both.pem"
        both.write_text((pathlib.Path(key).read_text() + pathlib.Path(certificate).read_text() + company.root.pem).replace("\n", "\r\n"))
        site.admin("certificate", "install", both)
        assert "PRIVATE" not in site.files(EAST)[0].read_text() and site.files(EAST)[1].stat().st_mode & 0o077 == 0


def test_a_machine_learns_a_new_authority_of_the_deployment():
    """No setting is stored."""
    with Deployment() as site:
        site.start().client(EAST).create_secret(Name="app/db", SecretString="first")
        web = site.enrol("web")
        site.ca.write_text(site.ca.read_text() + site.company.root.pem)
        becomes(site, web="outdated")
        follows(site, web, "web")
        assert count(web) == 2


def test_the_agent_of_an_idle_machine_follows(site):
    web = site.enrol("web")
    site.publish(site.new, site.old)
    with subprocess.Popen([BINARY, "agent", "--socket", site.folder / "agent", "--state", site.folder / "state"], env=web.env) as agent:
        try:
            becomes(site, web="current")
        finally:
            agent.terminate()


def test_a_region_has_its_own_url(site):
    site.new.targets = [site.port_of(WEST)]
    site.admin("config", "set", f"api.public_url={site.new.url}", "--region", WEST)
    eventually(lambda: site.admin("console", at=WEST).startswith(site.new.url))
    eventually(lambda: site.enrol(f"web{time.time_ns()}").settings()["endpoints"] == [f"{EAST}={site.old.url}", f"{WEST}={site.new.url}"])


def test_an_undo_leaves_the_endpoint_alone(site):
    site.admin("config", "set", f"backup.target={site.folder}/backups")
    (site.folder / "backups").mkdir(exist_ok=True)
    eventually(lambda: subprocess.run([BINARY, "backup", "create", "--config", site.config(EAST)], capture_output=True).returncode == 0, 60, 0.5)
    time.sleep(1)
    moment = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    time.sleep(1)
    site.admin("authority", "add", site.company.path)
    done = subprocess.run([BINARY, "backup", "undo", "settings", "--at", moment, "--yes", "--config", site.config(EAST)],
                          capture_output=True, text=True)
    assert "can lock clients out" in done.stdout + done.stderr, done
    assert [row["id"] for row in json.loads(site.admin("authority", "list", "--json"))["authorities"]].count(site.company.id) == 1

    # The operator follows the refusal's advice.
    site.admin("config", "set", "quotas.tags=60")
    site.admin("authority", "remove", site.company.id)
    assert "quotas.tags" in site.admin("backup", "undo", "settings", "--at", moment, "--yes")
    assert "quotas.tags" not in site.admin("config", "list")


@pytest.mark.parametrize("setting, reason", [
    ("api.public_url=secrets.example.com", "must be https://HOST"), ("api.public_url=https://a.example.com/path", "without a path"),
    ("api.public_url=https://a:b@example.com", "password"), ("api.public_url=https://us-east-1.redoubt", "must be https://HOST"),
    ("api.public_url=" + ",".join(f"https://127.0.0.{n}" for n in range(2, 7)), "at most four"),
    ("authority.0123456789abcdef=AAAA", "authority add")])
def test_bad_values(setting, reason):
    with Deployment() as site:
        assert reason in site.start().refusal("config", "set", setting)
