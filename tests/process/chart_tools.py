"""Installs and changes the chart with Helm 3, Helm 4 or `kubectl apply`, while a pod reads a secret all the time.

Helm has its default timeout, and the pods have the chart's default probes and pauses."""
import contextlib
import json
import signal
import subprocess
import threading
import time

import pytest

from chart_site import CHART, EAST, ISSUER, SECTIONS, SPACE, Application, clear, put, values_blocks
from cluster import BINARY, eventually
from kubernetes import REPOSITORY, SECONDS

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


@pytest.fixture(name="tool")
def choose_tool(request, site, programs):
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


@contextlib.contextmanager
def one_at_a_time(site):
    """Fails if two of three pods are ever not ready at once, or if none restarts."""
    counts, ends = set(), threading.Event()

    def count():
        while not ends.wait(0.3):
            counts.add(sum(any(row["type"] == "Ready" and row["status"] == "True" for row in pod["status"].get("conditions", ()))
                           for pod in pods(site)))
    (thread := threading.Thread(target=count)).start()
    try:
        yield
    finally:
        ends.set()
        thread.join()
    assert min(counts) == 2
