"""`redoubt agent` and its units under a real systemd, on a bare Debian machine (docs/systemd.md)."""
import contextlib
import json
import pathlib
import re

import pytest

from cluster import Cluster, eventually
from debian import Machines
from enrolment import invite

REGION = "us-east-1"
PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/systemd.md").read_text()
# The service appends its credentials to a file at each start.
UNIT = """[Service]
Type=exec
DynamicUser=yes
RuntimeDirectory=%N
RuntimeDirectoryPreserve=yes
ExecStart=sh -c 'echo "$(cat %d/*)" >>%t/%N/starts; exec sleep infinity'
{}
[Install]
WantedBy=multi-user.target
"""


class Region(Cluster):
    """Its API listens on the machines' bridge."""

    def __init__(self, network):
        self.address = f"{network.subnet}.254"
        super().__init__([REGION])
        text = self.config(REGION).read_text().replace(f"127.0.0.1:{self.port}\n", f"{self.address}:{self.port}\n")
        self.config(REGION).write_text(text.replace("[api]", "[api]\nallow_plain = true"))

    def host(self, name):
        return self.address


@pytest.fixture(scope="module")
def machines():
    with Machines(["web"], None) as running:
        yield running


@pytest.fixture(scope="module")
def region(machines):
    with Region(machines.network) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def api(region):
    return region.client(REGION)


def configure(machine, region, options=""):
    settings = {name: value for name, value in region.environment().items() if name.startswith("AWS_")}
    machine.path("etc/default/redoubt-agent").write_text("".join(
        f"{name}={value}\n" for name, value in {**settings, "REDOUBT_AGENT_OPTIONS": options}.items()))
    machine.run("sudo systemctl restart redoubt-agent")


@pytest.fixture(scope="module")
def installed(machines):
    machines["web"].install_build()
    machines["web"].run("sudo systemctl enable --now redoubt-agent")
    return machines["web"]


@pytest.fixture
def machine(installed, region):
    configure(installed, region)
    yield installed
    print(installed.run("sudo journalctl --no-pager --lines=30"))


@contextlib.contextmanager
def unreachable(region):
    region.stop(REGION)
    try:
        yield
    finally:
        region.start()


def define(machine, unit, *lines):
    machine.path(f"etc/systemd/system/{unit}.service").write_text(UNIT.format("\n".join(lines)))
    machine.run("sudo systemctl daemon-reload")


def starts(machine, unit):
    return machine.run(f"sudo cat /run/{unit}/starts 2>/dev/null || true").splitlines()


def expect(machine, unit, *values):
    eventually(lambda: starts(machine, unit) == list(values), 60, 0.2, f"{unit}'s starts with {values}")


def show(machine, unit, name):
    return machine.run(f"sudo systemctl show --property={name} --value {unit}")


def journal(machine, unit):
    return machine.run(f"sudo journalctl --no-pager --output=cat --unit={unit}")


def expect_failure(machine, unit, reason):
    eventually(lambda: show(machine, unit, "ActiveState") == "failed", 60, 0.2, f"the failure of {unit}")
    assert show(machine, unit, "ExecMainStatus") == "243"
    eventually(lambda: reason in machine.attempt(f"sudo systemctl status --full {unit}").stdout, every=0.2, what=reason)
    assert starts(machine, unit) == []


def test_the_unit_is_hardened(machine):
    assert machine.run("sudo systemd-analyze verify redoubt-agent.service redoubt-agent.socket --man=no") == ""
    machine.run("sudo systemd-analyze security --threshold=20 redoubt-agent")
    assert machine.run("sudo stat -c '%U %a' /run/redoubt /run/redoubt/secrets /run/redoubt/secrets-once").splitlines() == [
        "root 700", "root 600", "root 600"]
    assert show(machine, "redoubt", "ActiveState") == "inactive"


def test_a_service_follows_its_secret(machine, api):
    def put(password):
        api.put_secret_value(SecretId="app/db", SecretString=json.dumps({"password": password}))
    api.create_secret(Name="app/db", SecretString='{"password": "canary1"}')
    line = re.search(r"(?m)^ +(LoadCredential=.*)$", PAGE)[1]
    define(machine, "web", line, "ExecStartPre=true", "ExecReload=true")
    define(machine, "job", line + "-once")
    machine.run("sudo systemctl start web job")
    expect(machine, "web", "canary1")
    put("canary2")
    expect(machine, "web", "canary1", "canary2")
    machine.run("sudo systemctl stop redoubt-agent.service")
    put("canary3")
    machine.run("sudo systemctl start redoubt-agent; sudo systemctl daemon-reexec")
    expect(machine, "web", "canary1", "canary2", "canary3")
    put("canary4")
    machine.run("sudo systemctl reload web")
    expect(machine, "web", "canary1", "canary2", "canary3", "canary4")
    assert starts(machine, "job") == ["canary1"]
    assert "Restarting web.service, because app~db#password has changed." in journal(machine, "web")
    assert "canary" not in machine.run("sudo journalctl --output=export; sudo cat /run/redoubt-agent/deliveries.json")


def test_quick_changes_stay_below_systemds_start_limit(machine, api):
    api.create_secret(Name="often", SecretString="0")
    define(machine, "often", "LoadCredential=often:/run/redoubt/secrets")
    machine.run("sudo systemctl start often")
    for n in range(1, 7):
        api.put_secret_value(SecretId="often", SecretString=str(n))
        expect(machine, "often", *map(str, range(n + 1)))


def test_a_service_does_not_start_without_its_secret(machine, region):
    define(machine, "lacking", "LoadCredential=app~missing:/run/redoubt/secrets")
    assert machine.attempt("sudo systemctl start lacking").returncode != 0
    expect_failure(machine, "lacking", "lacking.service cannot start without the credential app~missing: cannot read app/missing")
    for line in re.findall(r"(?m)^    \S+\[\d+\]: web.service: (.*)", PAGE):
        assert line in journal(machine, "lacking")
    configure(machine, region, "--timeout 1")
    with unreachable(region):
        assert machine.attempt("sudo systemctl start lacking").returncode != 0
    expect_failure(machine, "lacking", region.endpoint(REGION))
    machine.run("sudo rm /etc/default/redoubt-agent; sudo systemctl restart redoubt-agent")
    assert machine.attempt("sudo systemctl start lacking").returncode != 0
    expect_failure(machine, "lacking", "no server is set")


@pytest.mark.parametrize("verb, reason", [("kill --signal=KILL", "the agent was killed"), ("stop", "the agent was stopped")])
def test_a_waiting_service_fails_if_the_agent_ends(machine, region, verb, reason):
    define(machine, "waiting", "LoadCredential=any:/run/redoubt/secrets")
    with unreachable(region):
        machine.run("sudo systemctl start --no-block waiting")
        eventually(lambda: show(machine, "redoubt-agent", "NFileDescriptorStore") == "1", every=0.2)
        machine.run(f"sudo systemctl {verb} redoubt-agent.service")
        expect_failure(machine, "waiting", reason)
    assert show(machine, "redoubt-agent", "NFileDescriptorStore") == "0"


def test_the_agent_stops_trying_when_the_waiting_service_is_stopped(machine, region):
    define(machine, "impatient", "LoadCredential=any:/run/redoubt/secrets")
    configure(machine, region, "--timeout 1h")
    with unreachable(region):
        machine.run("sudo systemctl start --no-block impatient")
        eventually(lambda: show(machine, "redoubt-agent", "NFileDescriptorStore") == "1", every=0.2)
        machine.run("sudo systemctl stop impatient")
        eventually(lambda: "no server had answered" in journal(machine, "impatient"), every=0.2)


def test_the_longest_name_is_served(machine, api):
    name = "n" * (int(re.search(r"at most (\d+) characters", PAGE)[1]) - len("long.service"))
    api.create_secret(Name=name, SecretString="fits")
    define(machine, "long", f"LoadCredential={name}:/run/redoubt/secrets")
    machine.run("sudo systemctl start long")
    expect(machine, "long", "fits")
    define(machine, "longer", f"LoadCredential={name}nn:/run/redoubt/secrets")
    assert machine.attempt("sudo systemctl start longer").returncode != 0
    expect_failure(machine, "longer", "Failed at step CREDENTIALS")


def test_a_service_waits_for_the_server_at_boot(machine, region, api):
    api.create_secret(Name="early", SecretString="1")
    define(machine, "early", "LoadCredential=early:/run/redoubt/secrets")
    machine.run("sudo systemctl enable early")
    with unreachable(region):
        machine.reboot()
        eventually(lambda: machine.attempt("sudo systemctl show -p NFileDescriptorStore --value redoubt-agent").stdout == "1\n", 60, 0.2)
        assert show(machine, "early", "ActiveState") == "activating"
    expect(machine, "early", "1")


def test_an_enrolled_machine_needs_no_settings_and_renews_while_idle(machine, region, api):
    def identity():
        return machine.run("sudo sha256sum /var/lib/redoubt-machine/identity.pem")
    api.create_secret(Name="own/db", SecretString="1")
    machine.run("sudo systemctl stop early web often long || true; sudo rm /etc/default/redoubt-agent; sudo systemctl disable --now redoubt-agent")
    invitation = invite(region.environment(), "web1", "--secret", "own/*", "--lifetime", "30s")
    machine.run(f"echo {invitation} | sudo redoubt machine enrol")
    seen = set()
    eventually(lambda: seen.add(identity()) or len(seen) > 4, 90, 0.5, "four renewals, which outlast the first certificate")
    define(machine, "own", "LoadCredential=own~db:/run/redoubt/secrets")
    define(machine, "foreign", "LoadCredential=other:/run/redoubt/secrets")
    with unreachable(region):
        machine.run("sudo systemctl start --no-block own")
        eventually(lambda: show(machine, "redoubt-agent", "NFileDescriptorStore") == "1", every=0.2)
    expect(machine, "own", "1")
    assert machine.attempt("sudo systemctl start foreign").returncode != 0
    expect_failure(machine, "foreign", "not authorized")
    api.put_secret_value(SecretId="own/db", SecretString="2")
    expect(machine, "own", "1", "2")
