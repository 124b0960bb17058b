"""The chart after its installation, with Helm 3, Helm 4 and `kubectl apply`. A pod reads a secret all the time, and no call may fail.

Helm has its default timeout, and the pods have the chart's default probes and pauses."""
import contextlib
import json
import re
import signal
import subprocess
import time

import pytest

from chart_site import CHART, EAST, ISSUER, SECTIONS, SPACE, WEST, Application, clear, external_secrets, put, values_blocks, wait_serving
from chart_site import find_programs, start_site  # noqa: F401
from cluster import BINARY, eventually
from kubernetes import REPOSITORY, SECONDS
from releases import OF_LEVEL_12, RELEASES, ROOT

NAMES = ("us-east-1", "us-west-2", "eu-west-1")
VALUES = {"image": {"repository": REPOSITORY}, "antiAffinity": "preferred", "resources": {"requests": {"cpu": "20m"}},
          "serviceAccounts": {"issuer": ISSUER, "roles": {"web": {"serviceAccount": "shop/web", "read": ["shop/"]}}}}


def regions(*sizes):
    return [{"name": name, "nodes": n} for name, n in zip(NAMES, sizes)]


class Helm:
    def __init__(self, site, program):
        self.site, self.program, self.values, self.chart = site, program, {}, CHART

    def words(self, verb, **changes):
        self.values = self.values | changes
        (self.site.folder / "values.yaml").write_text(json.dumps(self.values))
        return [self.program, *verb.split(), "redoubt", self.chart, "--values=values.yaml", f"--namespace={SPACE}"]

    def change(self, **changes):
        self.site.run(*self.words("upgrade --install", **changes), "--wait")

    def time_out(self, **changes):
        self.site.run(*self.words("upgrade", **changes), "--wait", "--timeout=15s", fails=True)

    def interrupt(self, **changes):
        with subprocess.Popen(self.words("upgrade", **changes) + ["--wait"], cwd=self.site.folder, env=self.site.cluster.environment) as helm:
            eventually(lambda: any("deletionTimestamp" in pod["metadata"] for pod in pods(self.site)), SECONDS, 0.2, "the first restart")
            helm.send_signal(signal.SIGINT)
        assert helm.returncode != 0

    def enlarge(self, size):
        self.change(persistence={"size": size})

    def mark(self):
        return json.loads(self.site.run(self.program, "status", "redoubt", f"--namespace={SPACE}", "--output=json"))["version"], self.values

    def roll_back(self, mark):
        revision, self.values = mark
        self.site.run(self.program, "rollback", "redoubt", revision, f"--namespace={SPACE}", "--wait")

    def remove(self):
        self.site.run(self.program, "uninstall", "redoubt", f"--namespace={SPACE}", "--ignore-not-found")


class Renderer(Helm):
    """Brings its own keys and certificates, as the manual says."""

    def prepare(self):
        def redoubt(*words):
            self.site.run(BINARY, *words)

        def secret(name, *sources):
            self.site.run("kubectl", "create", "secret", "generic", name, f"--namespace={SPACE}", *sources)
        redoubt("region", "ca", "--cert", "own-ca.crt", "--key", "own-ca.key")
        redoubt("user", "init", "--out", "credentials", "--account", "123456789012")
        key_id, key, _ = (self.site.folder / "credentials").read_text().splitlines()[-1].split()
        secret("redoubt-credentials", "--from-file=credentials", f"--from-literal=AWS_ACCESS_KEY_ID={key_id}",
               f"--from-literal=AWS_SECRET_ACCESS_KEY={key}")
        signer = ("--ca-cert", "own-ca.crt", "--ca-key", "own-ca.key")
        for name in NAMES:
            redoubt("key", "init", "--out", f"{name}.key")
            secret(f"{name}-root-key", f"--from-file=root.key={name}.key")
            orders = {f"node-{i}": ("cert", "--region", name, "--node", f"{NAMES.index(name) + 1}{i:015}") for i in range(3)}
            for suffix, order in (orders | {"api": ("api-cert", "--host", f"redoubt.redoubt.svc,redoubt-{name}.redoubt.svc")}).items():
                redoubt("region", *order, *signer, "--cert", f"{name}-{suffix}.crt", "--key", f"{name}-{suffix}.key")
                secret(f"redoubt-{name}-{suffix}", "--from-file=ca.crt=own-ca.crt",
                       *(f"--from-file=tls.{end}={name}-{suffix}.{end}" for end in ("crt", "key")))
        for space in (SPACE, "shop"):
            self.site.run("kubectl", "create", "configmap", "redoubt-ca", f"--namespace={space}", "--from-file=ca.crt=own-ca.crt")
        self.values = {"tls": {"mode": "existing"}, "credentials": {"existingSecret": "redoubt-credentials"},
                       "hooks": {"credentialsSecret": "redoubt-credentials", "caSecret": f"{EAST}-api"}}

    def interrupt(self, **changes):
        if "regions" in changes:
            changes["regions"] = [{**row, "rootKeySecret": f"{row['name']}-root-key", "apiSecret": f"redoubt-{row['name']}-api"}
                                  for row in changes["regions"]]
        self.site.run("kubectl", "apply", "--filename=-", text=self.site.run(*self.words("template", **changes), "--skip-tests"))

    time_out = interrupt

    def change(self, **changes):
        if not self.values:
            self.prepare()
        self.interrupt(**changes)
        wait_rolled_out(self.site)
        self.site.run("kubectl", "wait", "jobs", "--all", f"--namespace={SPACE}", "--for=condition=Complete", f"--timeout={SECONDS}s")

    def enlarge(self, size):
        self.change(persistence={"size": size, "initialSize": "10Gi"})

    def mark(self):
        return self.values

    def roll_back(self, mark):
        self.values = mark
        self.change()

    def remove(self):
        self.site.run("kubectl", "delete", "statefulsets,roles", "--all", f"--namespace={SPACE}")


def pods(site):
    return site.cluster.get(SPACE, "pods", "--selector=app.kubernetes.io/component")["items"]


def builds(site):
    return {pod["metadata"]["annotations"].get("build") for pod in pods(site)}


def sizes(site):
    return {row["spec"]["resources"]["requests"]["storage"] for row in site.cluster.get(SPACE, "pvc")["items"]}


def wait_rolled_out(site):
    site.run("kubectl", "rollout", "status", "statefulset", f"--namespace={SPACE}", "--timeout=300s")


@pytest.fixture
def tool(request, site, programs):
    name = getattr(request, "param", "Helm 4")
    made = (Renderer if name == "kubectl apply" else Helm)(site, site.cluster.conda / "bin/helm" if name == "Helm 3" else programs[2])
    site.type(f"kubectl create namespace shop && kubectl create namespace {SPACE} && kubectl config set-context --current --namespace {SPACE}")
    failed = request.session.testsfailed
    yield made
    if request.session.testsfailed > failed:
        print(site.cluster.describe())
    made.remove()
    clear(site)


def start_reading(site, programs):
    put(site, "s1")
    application = Application(site, values_blocks(SECTIONS["A deployment that outlives a region"])[1], programs[0])
    application.goes_on("s1")
    return application


@contextlib.contextmanager
def step(name, application):
    began = time.monotonic()
    yield
    print(f"{name}: {time.monotonic() - began:.0f} s")
    application.goes_on("s1")


@pytest.mark.parametrize("tool, shape", [("Helm 4", (3, 3, 3)), ("Helm 3", (3, 1, 1)), ("kubectl apply", (3, 1, 1))], indirect=["tool"])
def test_the_second_day(site, programs, tool, shape):
    tool.change(**VALUES, regions=regions(3))
    application = start_reading(site, programs)
    with step("add two regions", application):
        tool.change(regions=regions(*shape), protect=True)
    with step("upgrade", application):
        tool.change(podAnnotations={"build": "a"})
    assert builds(site) == {"a"}
    before = tool.mark()
    with step("an upgrade that ends early", application):
        (tool.time_out if shape == (3, 3, 3) else tool.interrupt)(podAnnotations={"build": "b"})
        wait_rolled_out(site)
    assert builds(site) == {"b"}
    running = {pod["metadata"]["uid"] for pod in pods(site)}
    with step("enlarge the volumes", application):
        tool.enlarge("20Gi")
    assert sizes(site) == {"20Gi"} and {pod["metadata"]["uid"] for pod in pods(site)} == running
    with step("lose a volume", application):
        site.type(f"kubectl delete pvc data-{EAST}-1 --wait=false && kubectl delete pod {EAST}-1")
        site.wait_voters(EAST, 3)
    assert sizes(site) == {"20Gi"}
    with step("roll back", application):
        tool.roll_back(before)
    assert builds(site) == {"a"} and sizes(site) == {"20Gi"}
    put(site, "s2")
    application.goes_on("s2")
    print("calls:", application.report()[0])


def test_regions_of_one_node_take_turns(site, programs, tool):
    def wait_stalled():
        eventually(lambda: f"until {WEST}-0 is ready" in site.enter(f"kubectl logs {EAST}-0 -c label")[0], SECONDS, 0.5, "the wait")
    tool.change(**VALUES, regions=regions(1, 1, 1), protect=True)
    application, good = start_reading(site, programs), tool.mark()
    with step("upgrade", application):
        tool.change(podAnnotations={"build": "a"})
    with step("a release that does not start", application):
        tool.time_out(image={"repository": REPOSITORY, "tag": "missing", "pullPolicy": "Never"})
        wait_stalled()
        time.sleep(45)  # longer than a pod has to stop by default
        assert sum("deletionTimestamp" in pod["metadata"] for pod in pods(site)) == 2
        put(site, "s1")  # the other two regions take writes
        tool.roll_back(good)
    assert builds(site) == {None}

    # The waiting pod's advice ends the wait.
    tool.time_out(image={"repository": REPOSITORY, "tag": "missing", "pullPolicy": "Never"})
    wait_stalled()
    former = site.pod(f"{EAST}-0").id
    site.type(re.findall("kubectl label .*", site.type(f"kubectl logs {EAST}-0 -c label"))[-1])
    eventually(lambda: former not in {pod["metadata"]["uid"] for pod in pods(site)}, 60, 0.5, "the pod's end")
    tool.roll_back(good)
    wait_serving(site, 3)


def test_a_lost_region_is_replaced(site, programs, tool):
    tool.change(**VALUES, regions=regions(3, 1, 1), protect=True)
    application = start_reading(site, programs)
    retire, delete, _ = re.findall(r"(?m)^    \$ (.*)", SECTIONS["Replace a lost region"])
    assert "is not lost" in site.enter(retire)[0]
    lost = f"--selector=app.kubernetes.io/component={NAMES[0]}"
    site.type(f"kubectl delete pvc {lost} --wait=false && kubectl delete pod {lost}")
    site.wait_log(f"{EAST}-0", "redoubt region retire")
    put(site, "s2")
    assert "redoubt region retire" in site.enter(f"kubectl exec redoubt-us-west-2-0 -- redoubt invite {NAMES[0]}=new --replace")[0]
    generation = int(eventually(lambda: re.search(r"generation: (\d+)", site.enter(retire)[0]), SECONDS, 1, "the generation")[1])
    first, *others = regions(3, 1, 1)
    assert "first delete the StatefulSet" in site.run(*tool.words("upgrade", regions=[first | {"generation": generation}, *others]), fails=True)
    site.type(delete)
    tool.change()
    application.goes_on("s2")

    def status():
        return json.loads(site.enter(f"kubectl exec {EAST}-0 -- redoubt status --json 2>/dev/null")[0])
    eventually(lambda: status()["problems"] == [], SECONDS, 1, "a status without problems")
    site.type("kubectl scale statefulset redoubt-us-west-2 --replicas=0")
    wait_serving(site, 4)
    put(site, "s3")
    application.goes_on("s3")


def test_a_store_does_not_wait_for_a_hook(site, programs, tool):
    site.run("kubectl", "create", "--filename", programs[1].with_name("bundle.yaml"))
    tool.change(**VALUES, regions=regions(1))
    put(site, "s1")
    with external_secrets(site, programs[1]):
        site.run(*tool.words("upgrade", externalSecrets={"enabled": True, "kind": "ClusterSecretStore", "read": ["shop/"]}), "--wait")
        site.run("kubectl", "wait", f"clustersecretstore/{EAST}", "--for=condition=Ready", "--timeout=60s")


@pytest.mark.parametrize("tool, commit", [("Helm 3", RELEASES["0.3.0"]), ("Helm 4", OF_LEVEL_12)], indirect=["tool"])
def test_a_release_of_a_former_chart(site, tool, commit):
    """The values are the whole values.yaml of that chart, and its pods have today's image."""
    (folder := site.folder / commit).mkdir()
    site.run("sh", "-c", f"git -c safe.directory='*' -C {ROOT} archive {commit}:packaging/helm/redoubt | tar -xC {folder}")
    own = f"--values={folder}/values.yaml"
    values = {name: VALUES[name] for name in ("antiAffinity", "resources")} | {"image": {"repository": REPOSITORY, "tag": site.cluster.version}}
    tool.chart = folder
    tool.change(**values, regions=regions(3))
    tool.change(podAnnotations={"build": "a"})
    tool.chart = CHART
    if commit == OF_LEVEL_12:
        assert "with the former values first" in site.run(*tool.words("upgrade", regions=regions(3, 1)), fails=True)
    for shape in (regions(3), regions(3, 1)):
        *words, given, space = tool.words("upgrade", regions=shape)
        site.run(*words, own, given, space, "--wait")
    wait_serving(site, 4)
    site.run(tool.program, "upgrade", "redoubt", CHART, f"--namespace={SPACE}", "--reuse-values", "--wait")
