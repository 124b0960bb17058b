"""Helpers of the chart's tests: a cluster with the shell of the manual's reader, and an application in a pod."""
import base64
import collections
import contextlib
import json
import os
import pathlib
import re
import subprocess

import pytest

import page
from cluster import eventually
from external_secrets import find_controller
from kubernetes import SECONDS, Kubernetes
from npm import installed_client
from programs import find_installed
from tools import find_aws_cli

HERE = pathlib.Path(__file__).resolve().parent
CHART = HERE.parents[1] / "packaging" / "helm" / "redoubt"
PAGE = (HERE.parents[1] / "docs" / "kubernetes.md").read_text()
SECTIONS = dict(re.findall(r"(?ms)^## ([^\n]*)\n(.*?)(?=^## |\Z)", PAGE))
# What is asked again until it is so.
LOOKS = ("node list", "kubectl logs", "get-secret-value", "replicate-secret", "node transfer", "node remove")
SPACE, EAST, WEST = "redoubt", "redoubt-us-east-1", "redoubt-eu-west-1"
ISSUER = "https://kubernetes.default.svc"
# All pods must fit on one small machine. The pause between two pods is shorter too, which makes an update faster and harder.
SMALL = "--set antiAffinity=preferred,resources.requests.cpu=20m,minReadySeconds=1,preStopSeconds=2,readinessProbe.periodSeconds=1"


def values_blocks(section):
    return ["\n".join(block) + "\n" for block in page.blocks(section) if not block[0].startswith("$ ")]


def plain(text):
    """Nodes join in any order, and any voter may lead."""
    return re.sub(r"(?m)^([0-9a-f]{15})\d ", r"\1N ", re.sub(r" +", " ", text)).replace(" leader ", " voter ")


Pod = collections.namedtuple("Pod", "id address restarts")


class Site:
    """A cluster, and the shell of the page's reader."""

    def __init__(self, cluster, checker, node):
        self.cluster, self.run, self.folder, self.checker, self.node = cluster, cluster.run, cluster.folder, checker, node
        self.is_broken = False
        (self.folder / "values.yaml").touch()
        (self.folder / "packaging").symlink_to(CHART.parents[1])
        page.put_aws_cli(self.folder)
        kubectl = f'setpriv --pdeathsig=KILL {cluster.conda}/bin/kubectl "$@"'  # the page's reader forwards the port again when it has ended
        page.put_program(self.folder, "kubectl",
                         f'while [ "$1" = port-forward ] && kill -0 $PPID; do {kubectl} 2>/dev/null; sleep 0.2; done\nexec {kubectl}')
        page.put_program(self.folder, "helm", f'case $1 in install|upgrade) set -- "$@" {SMALL};; esac\nexec {cluster.conda}/bin/helm "$@"')
        self.shell = page.Shell(self.folder)
        self.shell.run(f"export HOME={self.folder} KUBECONFIG={self.folder}/kubeconfig NO_PROXY='*' no_proxy='*'; unset REQUESTS_CA_BUNDLE")

    def enter(self, command):
        output, _, status = f"\n{self.shell.run(command + chr(10) + 'echo $?')}".rpartition("\n")
        return output.strip(), status

    def type(self, command):
        output, status = self.enter(command)
        assert status == "0", f"{command}\n{output}"
        return output

    def set_values(self, text):
        """As the page says: a block replaces the same keys."""
        path = self.folder / "values.yaml"
        pieces = {piece.partition(":")[0]: piece for piece in re.findall(r"(?m)^\w.*\n(?: .*\n)*", path.read_text() + text)}
        path.write_text("".join(pieces.values()))

    def follow(self, section):
        for block in page.blocks(section):
            text = "\n".join(block) + "\n"
            if text.startswith("$ "):
                page.follow(re.sub(r"(?m)^(?=.)", "    ", text), self.enter, plain, SECONDS, LOOKS)
            elif text.startswith("# "):
                (self.folder / block[0][2:]).write_text(text)
            else:
                self.set_values(text)

    def upgrade(self, options="--wait"):
        self.type(f"helm upgrade redoubt packaging/helm/redoubt -f values.yaml {options}")

    def pod(self, name, space=SPACE):
        """Returns the pod's id, its address, and how often its containers have restarted."""
        pod = self.cluster.get(space, "pod", name)
        return Pod(pod["metadata"]["uid"], pod["status"].get("podIP"), sum(row["restartCount"] for row in pod["status"].get("containerStatuses", ())))

    def secrets(self):
        return {item["metadata"]["name"]: item["data"] for item in self.cluster.get(SPACE, "secrets")["items"]
                if not item["type"].startswith("helm.sh")}

    def wait_voters(self, name, n):
        """Until the group has these and no others, and all of its pods are ready."""
        def is_whole():
            listing = self.enter(f"kubectl exec {name}-0 -- redoubt node list")[0].replace("leader", "voter")
            rows = re.findall(r"(?m)^[0-9a-f]{15}(\d) +(\w+) +(\w+)", listing)
            return sorted(rows) == [(str(i), "voter", "live") for i in range(n)] and len(self.cluster.endpoints(SPACE, name)) == n
        eventually(is_whole, SECONDS, 1, f"{n} voters in {name}")

    def wait_log(self, name, text, options=""):
        eventually(lambda: text in self.enter(f"kubectl logs {name} -c prepare {options}")[0], SECONDS, 0.5, text)

    def wait_value(self, region, options=""):
        command = (f'curl -s --cacert ca.crt --aws-sigv4 aws:amz:{region}:secretsmanager -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" '
                   """-H X-Amz-Target:secretsmanager.GetSecretValue -H Content-Type:application/x-amz-json-1.1 -d '{"SecretId": "app/db"}' """
                   f"{options} $AWS_ENDPOINT_URL/; echo")
        eventually(lambda: '"SecretString":"s1"' in self.enter(command)[0], SECONDS, 0.3, f"the value in {region}")

    def render(self, values, *options, fails=False):
        """{(kind, name): object}, with the custom resources checked; with `fails`, the refusal."""
        text = self.run("helm", "template", "redoubt", CHART, "--namespace=default", "--kube-version=1.34.0", "--values=-", *options,
                        text=values if isinstance(values, str) else json.dumps(values), fails=fails)
        return text if fails else self.read(text)

    def read(self, text):
        return {(item["kind"], item["metadata"]["name"]): item for item in json.loads(self.run(self.node, self.checker / "resources.mjs", text=text))}

    def submit(self, objects):
        """The API server validates what it has a schema for. A pod that is not restricted is a warning."""
        items = [item for item in objects.values() if not re.match(r"cert-manager|external-secrets|monitoring|gateway", item["apiVersion"])]
        self.run("kubectl", "create", "--namespace=default", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--filename=-",
                 text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


@pytest.fixture(name="programs", scope="module")
def find_programs():
    """These are installed before the cluster takes the process off the network."""
    return find_installed("bin/python", "boto3", "python"), find_controller(), find_installed("bin/helm", "kubernetes-helm=4.2.0")


@pytest.fixture(name="site", scope="module")
def start_site(programs):
    tools = installed_client("helm")
    find_aws_cli()
    with Kubernetes() as cluster:
        made = Site(cluster, *tools)
        cluster.run("kubectl", "create", "namespace", "far")
        yield made
        made.shell.close()


class Application:
    """A pod that reads a secret with the SDK for Python. It has the environment of the page's pod, and takes Python from the machine."""

    def __init__(self, site, manifest, python):
        self.site, (account, pod) = site, site.read(manifest).values()
        container, = pod["spec"]["containers"]
        container.update(image="localhost/pause:1", command=[str(python), "-c", (HERE / "kubernetes_load.py").read_text()])
        for i, path in enumerate(filter(os.path.exists, (python.parents[1], "/lib", "/lib64"))):
            pod["spec"]["volumes"].append({"name": f"host-{i}", "hostPath": {"path": str(path)}})
            container["volumeMounts"].append({"name": f"host-{i}", "mountPath": str(path), "readOnly": True})
        container["env"].append({"name": "AWS_EC2_METADATA_DISABLED", "value": "true"})
        pod["spec"].update(securityContext={"runAsUser": 0}, terminationGracePeriodSeconds=0)
        site.run("kubectl", "label", "namespace", "shop", *(f"pod-security.kubernetes.io/{mode}=privileged" for mode in ("enforce", "warn")))
        site.cluster.create(account, pod)

    def report(self):
        log = self.site.enter("kubectl logs --namespace=shop web")[0]
        good, failed, value = (re.findall(r"(?m)^(\d+) (\d+) (.*)$", log) or [(0, 0, None)])[-1]
        assert int(failed) == 0, log[-3000:]
        return int(good), value

    def goes_on(self, value):
        before = self.report()[0]
        eventually(lambda: (now := self.report())[0] > before + 50 and now[1] == value, SECONDS, 0.5, f"reads of {value}")


@contextlib.contextmanager
def release(site, values):
    """Installs the chart beside no other release, and leaves nothing behind."""
    (site.folder / "release.yaml").write_text(values.replace("https://kubernetes.default.svc.cluster.local", ISSUER))
    site.type("kubectl create namespace shop")
    try:
        site.type(f"helm install redoubt {CHART} -f release.yaml -n redoubt --create-namespace")
        site.type("kubectl config set-context --current --namespace redoubt")
        yield
    except BaseException:
        print(site.cluster.describe())
        raise
    finally:
        site.enter("helm uninstall redoubt -n redoubt")
        clear(site)


def clear(site):
    eventually(lambda: not site.type("kubectl get pods -n redoubt -o name -l app.kubernetes.io/component"), SECONDS, 0.5, "the end of all pods")
    site.enter("kubectl delete namespace redoubt shop")


def put(site, value):
    """Writes the secret through the Service over all regions."""
    data = {name: base64.b64decode(text).decode() for name, text in site.secrets()["redoubt-credentials"].items() if name.startswith("AWS")}
    (site.folder / "all.crt").write_text(site.cluster.get("redoubt", "configmap", "redoubt-ca")["data"]["ca.crt"])
    address = site.cluster.get(SPACE, "service", "redoubt")["spec"]["clusterIP"]
    body = json.dumps({"Name" if value == "s1" else "SecretId": "shop/db", "SecretString": value, "ClientRequestToken": value * 16})
    site.run("curl", "--fail-with-body", "--retry", "5", "--cacert", "all.crt", "--resolve", f"redoubt.redoubt.svc:7400:{address}", "--noproxy", "*",
             "--aws-sigv4", "aws:amz:us-east-1:secretsmanager", "--user", "{AWS_ACCESS_KEY_ID}:{AWS_SECRET_ACCESS_KEY}".format(**data),
             "-H", f"X-Amz-Target:secretsmanager.{'CreateSecret' if value == 's1' else 'PutSecretValue'}",
             "-H", "Content-Type:application/x-amz-json-1.1", "-d", body, "https://redoubt.redoubt.svc:7400/")


def wait_serving(site, n):
    return eventually(lambda: len(names := site.cluster.endpoints(SPACE, "redoubt")) == n and names, SECONDS, 0.5, f"{n} pods in the Service")


@contextlib.contextmanager
def external_secrets(site, controller):
    """Runs the operator's controller outside a pod, with the variables of the page. Its file of hosts stands for the cluster's DNS."""
    address = site.cluster.get(SPACE, "service", "redoubt")["spec"]["clusterIP"]
    (site.folder / "hosts").write_text(f"{address} redoubt.redoubt.svc\n")
    env = {**site.cluster.environment, "AWS_EC2_METADATA_DISABLED": "true", "AWS_CA_BUNDLE": str(site.folder / "all.crt"),
           **dict.fromkeys(("AWS_SECRETSMANAGER_ENDPOINT", "AWS_STS_ENDPOINT"), "https://redoubt.redoubt.svc:7400")}
    script = f"mount --bind hosts /etc/hosts && exec setpriv --pdeathsig=KILL {controller} --metrics-addr=127.0.0.1:8080 2>controller.log"
    with subprocess.Popen(["unshare", "--mount", "sh", "-c", script], cwd=site.folder, env=env) as process:
        try:
            yield
        finally:
            process.kill()
