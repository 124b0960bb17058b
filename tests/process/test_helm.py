"""The Helm chart and docs/kubernetes.md, on a real Kubernetes (kubernetes.py).

The tests that follow the page are one story, in the page's order. cert-manager, the Prometheus Operator and gateways do not run here, so their
resources are checked by their schemas.
"""
import base64
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import ssl
import subprocess
import urllib.request

import pytest

import page
from cluster import BINARY, eventually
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
KEYS = {"redoubt-authority", "redoubt-credentials", f"{EAST}-root-key", f"{WEST}-root-key"}
CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups", "namespace": SPACE},
         "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}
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


@pytest.fixture(scope="module")
def programs():
    """These are installed before the cluster takes the process off the network."""
    return find_installed("bin/python", "boto3", "python"), find_controller()


@pytest.fixture(scope="module")
def site(programs):
    tools = installed_client("helm")
    find_aws_cli()
    with Kubernetes() as cluster:
        made = Site(cluster, *tools)
        cluster.run("kubectl", "create", "namespace", "far")
        yield made
        made.shell.close()


@pytest.fixture
def story(site, request):
    """A step that builds on those before it."""
    assert not site.is_broken, "an earlier step has failed"
    failed = request.session.testsfailed
    yield site
    if request.session.testsfailed > failed:
        site.is_broken = True
        print(site.cluster.describe())


# ---- Rendered ----

EVERYTHING = {
    "regions": [{"name": "us-east-1", "nodes": 5, "apiHosts": ["secrets.example.org", "192.0.2.7", "2001:db8::7"],
                 "service": {"type": "NodePort", "port": 443, "nodePort": 30443}, "persistence": {"storageClass": "fast", "size": "1.5Ti"},
                 "nodeSelector": {"topology.kubernetes.io/region": "us-east-1"}, "settings": {"node": {"cache_mib": 1000000}}},
                {"name": "eu-west-1", "nodes": 1, "apiSecret": "public", "settings": {"keys": {"root_key": "passphrase:/keys/root.scrypt"}}}],
    "peers": {"ap-south-1": ["a.example.org:7500", "[2001:db8::1]:7500"]}, "identityHome": "ap-south-1",
    "settings": {"node": {"log_level": "warn"}, "audit": {"sync": True, "http": 'https://example.org/?a="b" ; c # {{ d }}'}},
    "tls": {"mode": "cert-manager", "days": 90}, "antiAffinity": "preferred", "image": {"digest": "sha256:" + "ab" * 32},
    "imagePullSecrets": [{"name": "registry"}], "tolerations": [{"key": "secrets", "operator": "Exists"}],
    "podLabels": {"team": "007"}, "podAnnotations": {"note": "a: b"}, "serviceAccountAnnotations": {"eks.amazonaws.com/role-arn": "arn:a"},
    "peerService": {"type": "LoadBalancer", "loadBalancerSourceRanges": ["192.0.2.0/24"], "annotations": {"a": "b"}},
    "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway"}], "priorityClassName": "high",
    "extraEnv": [{"name": "A", "value": "b"}], "extraEnvFrom": [{"secretRef": {"name": "bucket"}}],
    "metrics": {"podMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}},
    "externalSecrets": {"enabled": True, "credentialsSecret": "user"},
    "endpoint": {"hosts": ["all.example.org"], "ingress": {"enabled": True, "className": "nginx"}, "gateways": [{"name": "public"}]},
    "extraObjects": [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "{{ .Release.Name }}-extra"}}]}


def test_lint(site):
    (site.folder / "everything.json").write_text(json.dumps(EVERYTHING))
    site.run("helm", "lint", "--strict", CHART)
    site.run("helm", "lint", "--strict", CHART, "--values=everything.json")
    assert f"appVersion: {site.run(BINARY, 'version').split()[1]}\n" in (CHART / "Chart.yaml").read_text()


def test_without_the_roots_access_key(site):
    objects = site.render({"credentials": {"enabled": False, "account": "210987654321"}})
    config = objects["ConfigMap", EAST]["data"][f"{EAST}-0.conf"]
    assert '\nadministrators = "210987654321"\n' in config and "credentials" not in config
    assert ("Secret", "redoubt-credentials") not in objects and "redoubt-credentials" not in json.dumps(objects["StatefulSet", EAST])


def test_all_values_at_once(site):
    objects = site.render(EVERYTHING)
    site.submit(objects)
    assert {name for kind, name in objects if kind == "Secret"} == {"redoubt-credentials", f"{EAST}-root-key"}
    assert {name: item["spec"]["maxUnavailable"] for (kind, name), item in objects.items() if kind == "PodDisruptionBudget"} == {EAST: 2}
    config = objects["ConfigMap", EAST]["data"][f"{EAST}-4.conf"]
    for line in ("cache_mib = 1000000", 'log_level = "warn"', "sync = true", "renew = false",
                 """http = 'https://example.org/?a="b" ; c # {{ d }}'""",
                 'ap-south-1 = "a.example.org:7500,[2001:db8::1]:7500"', 'home = "ap-south-1"'):
        assert f"\n{line}\n" in config
    assert objects["ServiceAccount", WEST]["metadata"]["annotations"] == EVERYTHING["serviceAccountAnnotations"]
    assert "cache_mib" not in objects["ConfigMap", WEST]["data"][f"{WEST}-0.conf"]

    # cert-manager is asked for just the Secrets that pods mount, under the names that nodes look for.
    template = objects["StatefulSet", EAST]["spec"]["template"]
    keys, = (volume for volume in template["spec"]["volumes"] if volume["name"] == "keys")
    mounted = {source["secret"]["name"] for source in keys["projected"]["sources"]}
    asked = {item["spec"]["secretName"]: item["spec"] for (kind, name), item in objects.items() if kind == "Certificate" and name.startswith(EAST)}
    assert set(asked) == mounted - {"redoubt-credentials", f"{EAST}-root-key"}
    assert asked[f"{EAST}-node-4"]["dnsNames"] == ["487d653406a6aeb4.us-east-1.redoubt", "us-east-1.redoubt"]
    assert asked[f"{EAST}-api"]["ipAddresses"] == ["127.0.0.1", "192.0.2.7", "2001:db8::7"]
    assert {"secrets.example.org", "all.example.org", "redoubt.default.svc"} < set(asked[f"{EAST}-api"]["dnsNames"])
    assert objects["TLSRoute", "redoubt"]["spec"]["hostnames"] == [objects["Ingress", "redoubt"]["spec"]["rules"][0]["host"]] == ["all.example.org"]
    alerts = [rule for group in objects["PrometheusRule", "redoubt"]["spec"]["groups"] for rule in group["rules"] if "alert" in rule]
    assert len(alerts) == (CHART.parents[1] / "monitoring/alerts.yml").read_text().count("- alert:") and ("ConfigMap", "redoubt-extra") in objects
    assert objects["Issuer", asked[f"{EAST}-api"]["issuerRef"]["name"]]["spec"]["ca"]["secretName"] == "redoubt-authority"
    assert objects["Certificate", "redoubt-authority"]["spec"]["isCA"] and ("Certificate", f"{WEST}-api") not in objects

    labels = template["metadata"]["labels"].items()
    terms = template["spec"]["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
    assert [term["podAffinityTerm"]["labelSelector"]["matchLabels"].items() <= labels for term in terms] == [True, True]
    assert objects["PodMonitor", "redoubt"]["spec"]["selector"]["matchLabels"].items() <= labels
    assert objects["SecretStore", WEST]["spec"]["provider"]["aws"]["region"] == "eu-west-1"


def test_values_of_the_page_that_need_operators(site):
    names = ("Certificates", "Keys, and tools that only render the chart", "Metrics", "External Secrets")
    certificates, own, metrics, stores = (block for name in names for block in values_blocks(SECTIONS[name]))
    objects = site.render(certificates + metrics + stores + f"serviceAccounts: {{issuer: {ISSUER}}}\n")
    site.submit(objects)
    assert ("Certificate", "redoubt-authority") not in objects and objects["Issuer", "redoubt"]["spec"]["ca"]["secretName"] == "redoubt-authority"
    assert objects["ServiceMonitor", "redoubt"]["metadata"]["labels"]["release"] == "prometheus"
    assert objects["ClusterSecretStore", EAST]["spec"]["conditions"] == [{"namespaces": ["shop", "billing"]}]
    objects = site.render(own, "--set=tls.issuerRef.name=vault,tls.issuerRef.kind=ClusterIssuer")
    assert not [kind for kind, _ in objects if kind in ("Secret", "Issuer")]
    assert objects == site.render(own, "--set=tls.issuerRef.name=vault,tls.issuerRef.kind=ClusterIssuer")


def test_ipv6_and_an_old_cluster(site):
    objects = site.render({"ipv6": True}, "--kube-version=1.27.0")
    assert re.findall(r'listen = "(.*):', objects["ConfigMap", EAST]["data"][f"{EAST}-0.conf"]) == ["[::]"] * 4
    assert [item["spec"]["ipFamilies"] for (kind, _), item in objects.items() if kind == "Service"] == [["IPv6"]] * 4
    assert "lifecycle" not in objects["StatefulSet", EAST]["spec"]["template"]["spec"]["containers"][0]


def test_a_wrong_custom_resource_would_be_noticed(site):
    for spec, complaint in (({"ca": {"secretName": 1}}, "secretName"), ({"ca": {"secretName": "a", "secret": "b"}}, "fields: spec.ca.secret")):
        issuer = {"apiVersion": "cert-manager.io/v1", "kind": "Issuer", "metadata": {"name": "a"}, "spec": spec}
        assert complaint in site.run(site.node, site.checker / "resources.mjs", text=json.dumps(issuer), fails=True)


ONE = {"name": "us-east-1", "nodes": 1}


@pytest.mark.parametrize("values, complaint", [
    ({"regions": [{"name": "us-east-1", "nodes": 2}]}, r"regions/0/nodes.* 1, 3, 5"),
    ({"regions": [{"name": "Frankfurt", "nodes": 1}]}, r"regions/0/name.*Frankfurt"),
    ({"replicas": 3}, r"'replicas' not allowed"),
    ({"regions": [ONE, ONE]}, r"us-east-1 is named twice"),
    ({"peers": {"eu-west-1": ["a:7500"]}}, r"set identityHome"),
    ({"identityHome": "eu-west-1"}, r"in neither regions nor peers"),
    ({"settings": {"raft": {"listen": "a:1"}}}, r"settings.raft.listen: the chart sets this itself"),
    ({"settings": {"audit": {"http": "a\n[node]\nfaults = true"}}}, r"settings/audit/http"),
    ({"settings": {"audit": {"http": "'\""}}}, r"both kinds of quotation marks"),
    ({"tls": {"mode": "existing"}}, r"us-east-1 has no apiSecret"),
    ({"tls": {"authoritySecret": "mine"}}, r"no Secret mine"),
    ({"tls": {"issuerRef": {"name": "vault"}}}, r"needs tls.mode cert-manager"),
    ({"credentials": {"enabled": False, "existingSecret": "mine"}}, r"leave out credentials.existingSecret"),
    ({"externalSecrets": {"enabled": True}}, r"either externalSecrets.read"),
    ({"regions": [ONE, {"name": "eu-north-1", "nodes": 3, "witness": True}]}, r"must have one node"),
    ({"serviceAccounts": {"roles": {"web": {"serviceAccount": "a/b", "read": ["a/"]}}}}, r"need serviceAccounts.issuer"),
    ({"protect": True, "credentials": {"existingSecret": "mine"}}, r"hooks.credentialsSecret"),
    ({"endpoint": {"ingress": {"enabled": True}}}, r"needs endpoint.hosts"),
    ({"fullnameOverride": "r" * 43}, r"more than 52 characters"),
])
def test_refusals(site, values, complaint):
    assert re.search(complaint, site.render(values, fails=True))


# ---- A deployment that outlives a region ----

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
        site.enter("helm uninstall redoubt -n redoubt; kubectl delete namespace redoubt shop")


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
def cut_off(site, pod):
    """The pod's peer port and the others' drop each other's packets. Clients and the API server still reach it."""
    address = site.pod(pod).address
    site.cluster.inside("nft", "-f", "-", text="table ip cut { chain cut { type filter hook forward priority -1; "
                        f"ip saddr {address} tcp dport 7500 drop; ip daddr {address} tcp dport 7500 drop; }}; }}\n")
    yield
    site.cluster.inside("nft", "delete", "table", "ip", "cut")


def upgrade_and_watch(site, options):
    """Returns the largest number of regions that lacked a ready pod at the same time."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        upgrade, most = pool.submit(site.type, f"helm upgrade redoubt {CHART} -f release.yaml --timeout 10m {options}"), 0
        while not concurrent.futures.wait([upgrade], 0.5).done:
            sets = site.cluster.get(SPACE, "statefulsets")["items"]
            most = max(most, sum(row["status"].get("readyReplicas", 0) < row["spec"]["replicas"] for row in sets))
        upgrade.result()
        return most


def test_a_pod_outlives_its_region_and_an_upgrade(site, programs):
    values, manifest = values_blocks(SECTIONS["A deployment that outlives a region"])
    assert len(values.splitlines()) <= 30
    with release(site, values.replace("us-west-2, nodes: 3", "us-west-2, nodes: 1").replace("eu-west-1, nodes: 3", "eu-west-1, nodes: 1")):
        put(site, "s1")
        application = Application(site, manifest, programs[0])
        application.goes_on("s1")
        site.type(f"kubectl scale statefulset {EAST} --replicas=0")
        wait_serving(site, 2)
        put(site, "s2")
        application.goes_on("s2")
        site.type(f"kubectl scale statefulset {EAST} --replicas=3")
        before = {name: site.pod(name).id for name in wait_serving(site, 5)}

        assert upgrade_and_watch(site, "--set podAnnotations.build=next --wait") == 1
        assert not set(before.values()) & {site.pod(name).id for name in before}
        application.goes_on("s2")

        with cut_off(site, f"{WEST}-0"):
            assert f"{WEST}-0" not in wait_serving(site, 4)
            site.type(f"kubectl scale statefulset {EAST} --replicas=0")  # no region is current now, and the last two serve reads
            eventually(lambda: set(site.cluster.endpoints(SPACE, "redoubt")) == {f"{WEST}-0", "redoubt-us-west-2-0"}, SECONDS, 0.5)
            application.goes_on("s2")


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


def test_a_witness_external_secrets_and_larger_volumes(site, programs):
    site.run("kubectl", "create", "--filename", programs[1].with_name("bundle.yaml"))
    stores, = values_blocks(SECTIONS["External Secrets"])
    witness, = values_blocks(SECTIONS["Two sites and a witness"])
    with release(site, f"{stores}{witness.replace('nodes: 3', 'nodes: 1')}protect: true\nserviceAccounts: {{issuer: {ISSUER}}}\n"):
        put(site, "s1")
        site.cluster.create({"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret", "metadata": {"name": "db", "namespace": "shop"},
                             "spec": {"refreshInterval": "2s", "secretStoreRef": {"kind": "ClusterSecretStore", "name": EAST},
                                      "data": [{"secretKey": "password", "remoteRef": {"key": "shop/db"}}]}})

        def is_synced(value):
            return site.enter("kubectl get secret -n shop db -o jsonpath='{.data.password}' | base64 -d; echo")[0] == value
        with external_secrets(site, programs[1]):
            eventually(lambda: is_synced("s1"), SECONDS, 0.5, "the first value")
            pods = [site.pod(name) for name in wait_serving(site, 2)]
            site.type(f"helm upgrade redoubt {CHART} -f release.yaml --set persistence.size=20.5Gi --wait")
            assert {row["spec"]["resources"]["requests"]["storage"] for row in site.cluster.get(SPACE, "pvc")["items"]} == {"20992Mi"}
            assert [site.pod(name) for name in wait_serving(site, 2)] == pods
            site.type(f"kubectl scale statefulset {EAST} --replicas=0")
            wait_serving(site, 1)
            put(site, "s2")
            eventually(lambda: is_synced("s2"), SECONDS, 0.5, "the value after the failover")
        site.type("kubectl delete externalsecret -n shop db")


# ---- The page ----

def test_install(story):
    story.follow(SECTIONS["Install"] + "\n" + SECTIONS["Call it"].partition("    $ aws")[0])
    eventually(lambda: story.enter("curl -sf --cacert ca.crt $AWS_ENDPOINT_URL/readyz")[1] == "0", SECONDS, 0.1, "the forwarded port")
    story.follow("    $ aws" + SECTIONS["Call it"].partition("    $ aws")[2])
    assert re.fullmatch(r"[0-9a-f]{64}\n", (story.folder / "us-east-1.root.key").read_text())
    assert [story.pod(f"{EAST}-{i}").restarts for i in range(3)] == [0, 0, 0]
    assert "has founded region us-east-1" in story.type(f"kubectl logs {EAST}-0 -c prepare")


def test_what_a_pod_answers_and_may(story):
    opener, scraped = urllib.request.build_opener(urllib.request.ProxyHandler({})), story.cluster.endpoints(SPACE, f"{EAST}-nodes")
    assert len(scraped) == 3
    for address in scraped.values():
        with opener.open(f"http://{address}:7700/metrics") as answer:
            assert b"\nredoubt_node_ready 1\n" in answer.read()
    spec = story.cluster.get(SPACE, "pod", f"{EAST}-1")["spec"]
    assert "redoubt-authority" not in json.dumps(spec["volumes"])
    assert "service-account" not in [mount["name"] for container in spec["containers"] for mount in container["volumeMounts"]]
    assert "Succeeded" in story.type("helm test redoubt")
    for verb, what, may in (("patch", f"configmap/{EAST}-founded", True), ("delete", f"configmap/{EAST}-founded", False),
                            ("patch", f"configmap/{EAST}", False), ("create", "configmaps", False), ("get", "secrets", False)):
        story.run("kubectl", "auth", "can-i", verb, what, f"--as=system:serviceaccount:{SPACE}:{EAST}", fails=not may)
    eventually(lambda: story.cluster.get(SPACE, "pdb", EAST)["status"]["disruptionsAllowed"] == 1, SECONDS, 0.5, "a budget of one pod")


def test_a_process_is_killed_and_a_pod_moves(story):
    moved = story.pod(f"{EAST}-2")
    story.cluster.inside("/usr/bin/pkill", "-KILL", "-f", f"redoubt server .*{EAST}-0")
    eventually(lambda: story.pod(f"{EAST}-0").restarts == 1, SECONDS, 0.5, "the restart")
    story.wait_voters(EAST, 3)
    name = story.cluster.get(SPACE, "pvc", f"data-{EAST}-2")["spec"]["volumeName"]
    volume = pathlib.Path(story.cluster.get(SPACE, "pv", name)["spec"]["local"]["path"])
    os.chown(volume, 0, 0)  # as some drivers attach a volume: the kubelet then opens all of its files to the group
    story.type(f"kubectl delete pod {EAST}-2")
    story.wait_log(f"{EAST}-2", "has its store")
    story.wait_voters(EAST, 3)
    assert story.pod(f"{EAST}-2").address != moved.address and story.pod(f"{EAST}-2").restarts == 0
    assert (volume / "data" / "node-id").stat().st_mode & 0o077 == 0


def test_another_region(story):
    before = story.secrets()
    story.cluster.create(CLAIM)
    story.follow(SECTIONS["Another region, and settings"])
    assert before.items() < story.secrets().items()


def test_grow_lose_the_majority_and_shrink(story):
    grow, _, shrink = SECTIONS["Grow and shrink"].partition("To shrink")
    first = story.pod(f"{WEST}-0")
    story.follow(grow)
    story.wait_voters(WEST, 3)
    assert story.pod(f"{WEST}-0") == first
    assert "redoubt node remove" in story.enter("helm upgrade redoubt packaging/helm/redoubt -f values.yaml --set 'regions[1].nodes=1'")[0]

    story.upgrade("--set 'regions[1].hold={0,1,2}'")
    story.type(f"kubectl delete pvc data-{WEST}-0 data-{WEST}-2 --wait=false && kubectl delete pod {WEST}-0 {WEST}-1 {WEST}-2")
    story.wait_log(f"{WEST}-1", "is held")
    story.upgrade("--set 'regions[1].hold={1}'")
    story.wait_log(f"{WEST}-0", "the region was founded before")
    story.type(f"kubectl exec {WEST}-1 -c prepare -- redoubt node recover --force-single yes-i-lose-what-others-have")
    story.upgrade()
    story.wait_voters(WEST, 3)
    story.follow(shrink)
    story.wait_voters(WEST, 1)
    story.wait_value("eu-west-1")


def test_the_first_pod_loses_its_volume(story):
    story.follow(SECTIONS["A volume is lost or damaged"])
    story.wait_voters(EAST, 3)
    story.wait_value("us-east-1", f"--connect-to ::{story.pod(f'{EAST}-0').address}:7400 -H x-redoubt-consistency:stale")  # from its own store


def test_an_upgrade_takes_no_second_pod_down(story):
    def hold(number):
        story.upgrade(f"--set 'regions[0].hold={{{number}}}'")
        story.type(f"kubectl delete pod {EAST}-{number}")
        eventually(lambda: story.type(f"kubectl get statefulset {EAST} -o jsonpath='{{.status.readyReplicas}}'; echo") == "2", SECONDS, 0.3,
                   "two ready pods")

    def release():
        story.upgrade()  # it changes no pod template, so it is allowed while a pod is down
        story.wait_voters(EAST, 3)

    change = "helm upgrade redoubt packaging/helm/redoubt -f values.yaml --set settings.node.log_level=debug"
    hold(0)
    others = [story.pod(f"{EAST}-{i}") for i in (1, 2)]
    output, status = story.enter(change)
    assert status == "1" and f"while {EAST}-0 is not ready" in output and "restartDegraded=true" in output, output
    story.type(f"{change} --dry-run=server --set restartDegraded=true > /dev/null")
    release()
    assert [story.pod(f"{EAST}-{i}") for i in (1, 2)] == others
    hold(2)
    story.type(f"{change} --dry-run=server > /dev/null")
    release()


def test_a_region_is_lost(story):
    story.follow(SECTIONS["A region is lost"])
    story.wait_voters(WEST, 1)
    assert "has its store" in story.type(f"kubectl logs {WEST}-0 -c prepare")
    story.wait_value("eu-west-1")


def test_another_cluster(story):
    story.follow(SECTIONS["Regions in other clusters"])


def served_certificate(pod):
    return ssl.get_server_certificate((pod.address, 7400), timeout=30)


def test_five_nodes_and_new_certificates_without_a_restart(story):
    pods, before = [story.pod(f"{EAST}-{i}") for i in range(3)], story.secrets()
    story.set_values("tls: {days: 90}\n")
    story.upgrade("--set 'regions[0].nodes=5' --wait")
    story.wait_voters(EAST, 5)
    after = story.secrets()
    assert {name for name in before if before[name] == after[name]} == KEYS
    renewed = base64.b64decode(after[f"{EAST}-api"]["tls.crt"]).decode()
    eventually(lambda: all(served_certificate(pod) == renewed for pod in pods), SECONDS, 0.5, "the new certificate")
    assert [story.pod(f"{EAST}-{i}") for i in range(3)] == pods

    # Time alone renews one, too.
    story.type(f"kubectl annotate secret {EAST}-node-1 --overwrite redoubt/renew-at=1")
    objects = story.read(story.run("helm", "template", "redoubt", CHART, "--values=values.yaml", "--set=regions[0].nodes=5", "--is-upgrade",
                                   "--dry-run=server"))
    assert [name for (kind, name), item in objects.items() if kind == "Secret" and item["data"] != after[name]] == [f"{EAST}-node-1"]


def test_uninstall_loses_nothing(story):
    install = "helm install redoubt packaging/helm/redoubt -f values.yaml --set 'regions[0].nodes=5' --wait"
    story.follow(SECTIONS["Uninstall"])
    eventually(lambda: not story.type("kubectl get pods -o name -l app.kubernetes.io/component"), SECONDS, 0.3, "the end of all pods")
    kept = story.secrets()
    assert set(kept) == KEYS

    # A tool that does not look into the cluster cannot overwrite the keys, and no key is made for a region that has data.
    rendered = story.render("regions: [{name: us-east-1, nodes: 5}]", f"--namespace={SPACE}")
    assert "immutable" in story.run("kubectl", "apply", "--filename=-", text=json.dumps(rendered["Secret", f"{EAST}-root-key"]), fails=True)
    story.type(f"kubectl delete secret {EAST}-root-key")
    assert "a new root key would open none of its data" in story.enter(install)[0]

    story.type("kubectl create secret generic copy --from-file=root.key=us-east-1.root.key")
    notes = story.type(f"{install} --set 'regions[0].rootKeySecret=copy'")
    story.type(f"kill $!; wait; unset {' '.join(re.findall(r'(AWS_[A-Z_]+)=', SECTIONS['Call it']))}")
    calls = re.search(r"(?s)from this machine:\n\n(.*?)\n  (aws .*?)\n", notes)
    story.type(calls[1].replace(f"-n {SPACE} port-forward", "port-forward"))
    eventually(lambda: '"Name": "app/db"' in story.enter(calls[2])[0], SECONDS, 0.3, "the secret, by the chart's notes")
    story.wait_value("eu-west-1")


def test_secrets_of_ones_own(site, tmp_path):
    """And a pod that starts before its certificate is there."""
    def redoubt(*arguments):
        subprocess.run([BINARY, *arguments], cwd=tmp_path, check=True, capture_output=True, timeout=60)

    def secret(name, *files):
        site.run("kubectl", "--namespace=default", "create", "secret", "generic", name, *(f"--from-file={tmp_path / file}" for file in files))

    redoubt("key", "init", "--out", "root.key")
    redoubt("user", "init", "--out", "credentials", "--account", "210987654321")
    redoubt("region", "ca", "--cert", "ca.crt", "--key", "ca.key")
    redoubt("region", "cert", "--ca-cert", "ca.crt", "--ca-key", "ca.key", "--region", "us-west-2", "--node", "00000000000000aa", "--cert", "tls.crt",
            "--key", "tls.key")
    secret("mine", "root.key", "credentials")
    values = {"regions": [{"name": "us-west-2", "nodes": 1, "rootKeySecret": "mine"}], "credentials": {"existingSecret": "mine"},
              "tls": {"mode": "existing", "api": False}}
    site.type(f"echo '{json.dumps(values)}' | helm install own {CHART} --namespace=default --values=-")
    site.wait_log("own-redoubt-us-west-2-0", "tls.crt is not there yet", "--namespace=default")
    secret("own-redoubt-us-west-2-node-0", "ca.crt", "tls.crt", "tls.key")
    (address,), port = eventually(lambda: site.cluster.endpoints("default", "own-redoubt"), SECONDS, 0.5, "a ready pod").values(), 7400
    site.wait_log("own-redoubt-us-west-2-0", "Node 00000000000000aa has founded region us-west-2", "--namespace=default")
    key, password, _ = (tmp_path / "credentials").read_text().splitlines()[-1].split()
    assert "210987654321" in site.type(f"AWS_ACCESS_KEY_ID={key} AWS_SECRET_ACCESS_KEY={password} AWS_ENDPOINT_URL=http://{address}:{port} "
                                       "aws --region us-west-2 sts get-caller-identity")
