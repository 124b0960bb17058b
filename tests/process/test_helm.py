"""The Helm chart and docs/kubernetes.md, against a real API server with its controllers (control_plane.py). Pods run as processes (kubelet.py).

The tests that follow the page are one story, in the page's order. cert-manager and the operators of Prometheus and External Secrets do not run here:
their resources are checked by their schemas.
"""
import base64
import json
import os
import pathlib
import re
import signal
import ssl
import subprocess
import sys
import urllib.request

import pytest

import page
from cluster import BINARY, eventually
from control_plane import SECONDS, ControlPlane, installed
from kubelet import Kubelet
from npm import installed_client

HERE = pathlib.Path(__file__).resolve().parent
CHART = HERE.parents[1] / "packaging" / "helm" / "redoubt"
PAGE = (HERE.parents[1] / "docs" / "kubernetes.md").read_text()
SECTIONS = dict(re.findall(r"(?ms)^## ([^\n]*)\n(.*?)(?=^## |\Z)", PAGE))
# What is asked again until it is so.
LOOKS = ("node list", "kubectl logs", "get-secret-value", "replicate-secret", "node transfer", "node remove")
SPACE, EAST, WEST = "redoubt", "redoubt-us-east-1", "redoubt-eu-west-1"
KEYS = {"redoubt-authority", "redoubt-credentials", f"{EAST}-root-key", f"{WEST}-root-key"}
CLAIM = {"metadata": {"name": "backups"}, "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}


def values_blocks(section):
    return ["\n".join(block) + "\n" for block in page.blocks(section) if not block[0].startswith("$ ")]


def plain(text):
    """Nodes join in any order, and any voter may lead."""
    return re.sub(r"(?m)^([0-9a-f]{15})\d ", r"\1N ", re.sub(r" +", " ", text)).replace(" leader ", " voter ")


class Site:
    """A cluster, and the shell of the page's reader."""

    def __init__(self, plane, kubelet, tools):
        self.plane, self.kubelet, self.run, self.folder = plane, kubelet, plane.run, plane.folder
        self.helm3, self.checker, self.node = tools
        self.is_broken = False
        (self.folder / "values.yaml").touch()
        (self.folder / "packaging").symlink_to(CHART.parents[1])
        page.put_aws_cli(self.folder)
        kubectl, helm = plane.programs["kubectl"], plane.programs["helm"]
        # Without the pause between two pods, an update is faster and harder. The API server validates in any case.
        scripts = {"helm": 'case $1 in install|upgrade) set -- "$@" --set minReadySeconds=0 --disable-openapi-validation;; esac\n'
                           f'exec {helm} "$@" --timeout {SECONDS}s',
                   "kubectl": f'case $1 in exec|logs|port-forward) exec setpriv --pdeathsig=KILL {sys.executable} {HERE / "kubelet.py"} {kubectl} '
                              f'{kubelet.folder} "$@";; esac\nexec {kubectl} "$@"'}
        for name, text in scripts.items():
            page.put_program(self.folder, name, text)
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

    def pod(self, name):
        return self.kubelet.pod(SPACE, name)

    def secrets(self):
        return {item["metadata"]["name"]: item["data"] for item in self.plane.call("GET", f"/api/v1/namespaces/{SPACE}/secrets")["items"]
                if not item["type"].startswith("helm.sh")}

    def wait_voters(self, name, n):
        """Until the group has these and no others, and all of its pods are ready."""
        def is_whole():
            rows = re.findall(r"(?m)^[0-9a-f]{15}(\d) +(\w+) +(\w+)", self.pod(f"{name}-0").execute("node", "list").replace("leader", "voter"))
            return sorted(rows) == [(str(i), "voter", "live") for i in range(n)] and len(self.kubelet.endpoints(SPACE, name)) == n
        eventually(is_whole, SECONDS, 0.3, f"{n} voters in {name}")

    def wait_log(self, name, text):
        eventually(lambda: text in self.pod(name).log("prepare"), SECONDS, 0.1, text)

    def wait_value(self, region, options=""):
        command = (f'curl -s --cacert ca.crt --aws-sigv4 aws:amz:{region}:secretsmanager -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" '
                   """-H X-Amz-Target:secretsmanager.GetSecretValue -H Content-Type:application/x-amz-json-1.1 -d '{"SecretId": "app/db"}' """
                   f"{options} $AWS_ENDPOINT_URL/; echo")
        eventually(lambda: '"SecretString":"s1"' in self.enter(command)[0], SECONDS, 0.3, f"the value in {region}")

    def render(self, values, *options, helm="helm", fails=False):
        """{(kind, name): object}, with the custom resources checked; with `fails`, the refusal."""
        text = self.run(helm, "template", "redoubt", CHART, "--namespace=default", "--kube-version=1.34.0", "--values=-", *options,
                        text=values if isinstance(values, str) else json.dumps(values), fails=fails)
        return text if fails else self.read(text)

    def read(self, text):
        return {(item["kind"], item["metadata"]["name"]): item for item in json.loads(self.run(self.node, self.checker / "resources.mjs", text=text))}

    def submit(self, objects):
        """The API server validates what it has a schema for. A pod that is not restricted is a warning."""
        items = [item for item in objects.values() if not re.match(r"cert-manager|external-secrets|monitoring", item["apiVersion"])]
        self.run("kubectl", "create", "--namespace=default", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--filename=-",
                 text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


@pytest.fixture(scope="module")
def site():
    tools = (installed("helm"), *installed_client("helm"))
    with ControlPlane({"here": "default", "ap": "far"}) as plane, Kubelet(plane, BINARY) as kubelet:
        made = Site(plane, kubelet, tools)
        plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": "far"}})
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
        print(site.kubelet.logs())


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
    "metrics": {"podMonitor": {"enabled": True}}, "externalSecrets": {"enabled": True, "credentialsSecret": "user"}}


def test_lint(site):
    (site.folder / "everything.json").write_text(json.dumps(EVERYTHING))
    for helm in ("helm", site.helm3):
        site.run(helm, "lint", "--strict", CHART)
        site.run(helm, "lint", "--strict", CHART, "--values=everything.json")
    assert f"appVersion: {site.run(BINARY, 'version').split()[1]}\n" in (CHART / "Chart.yaml").read_text()


def test_without_the_roots_access_key(site):
    objects = site.render({"credentials": {"enabled": False, "account": "210987654321"}})
    config = objects["ConfigMap", EAST]["data"][f"{EAST}-0.conf"]
    assert '\nadministrators = "210987654321"\n' in config and "credentials" not in config
    assert ("Secret", "redoubt-credentials") not in objects and "redoubt-credentials" not in json.dumps(objects["StatefulSet", EAST])


def test_all_values_at_once(site):
    objects = site.render(EVERYTHING, helm=site.helm3)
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
    assert "secrets.example.org" in asked[f"{EAST}-api"]["dnsNames"]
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
    objects = site.render(certificates + metrics + stores)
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
    assert [item["spec"]["ipFamilies"] for (kind, _), item in objects.items() if kind == "Service"] == [["IPv6"]] * 3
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
    ({"externalSecrets": {"enabled": True}}, r"credentialsSecret is empty"),
    ({"fullnameOverride": "r" * 43}, r"more than 52 characters"),
])
def test_refusals(site, values, complaint):
    assert re.search(complaint, site.render(values, fails=True))


# ---- The page ----

def test_install(story):
    story.follow(SECTIONS["Install"] + "\n" + SECTIONS["Call it"].partition("    $ aws")[0])
    eventually(lambda: story.enter("curl -sf --cacert ca.crt $AWS_ENDPOINT_URL/readyz")[1] == "0", SECONDS, 0.1, "the forwarded port")
    story.follow("    $ aws" + SECTIONS["Call it"].partition("    $ aws")[2])
    assert re.fullmatch(r"[0-9a-f]{64}\n", (story.folder / "us-east-1.root.key").read_text())
    assert [story.pod(f"{EAST}-{i}").restarts for i in range(3)] == [0, 0, 0]
    assert "has founded region us-east-1" in story.type(f"kubectl logs {EAST}-0 -c prepare")


def test_what_a_pod_answers_and_may(story):
    pod = story.pod(f"{EAST}-1")
    container, = pod.spec["containers"]
    assert [pod.probe(container, name) for name in ("startupProbe", "livenessProbe", "readinessProbe")] == [200, 200, 200]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    scraped = story.kubelet.endpoints(SPACE, f"{EAST}-nodes")
    assert len(scraped) == 3
    for endpoint, ports in scraped:
        with opener.open(f"http://{endpoint['addresses'][0]}:{ports['metrics']}/metrics") as answer:
            assert b"\nredoubt_node_ready 1\n" in answer.read()

    authority_key = base64.b64decode(story.secrets()["redoubt-authority"]["tls.key"])
    assert not [path for path, (content, _) in pod.written["keys"].items() if authority_key in content]
    assert "service-account" not in [mount["name"] for mount in container["volumeMounts"]]
    for verb, what, may in (("patch", f"configmap/{EAST}-founded", True), ("delete", f"configmap/{EAST}-founded", False),
                            ("patch", f"configmap/{EAST}", False), ("create", "configmaps", False), ("get", "secrets", False)):
        story.run("kubectl", "auth", "can-i", verb, what, f"--as=system:serviceaccount:{SPACE}:{EAST}", fails=not may)
    budget = f"/apis/policy/v1/namespaces/{SPACE}/poddisruptionbudgets/{EAST}"
    eventually(lambda: story.plane.call("GET", budget)["status"]["disruptionsAllowed"] == 1, SECONDS, 0.2, "a budget of one pod")


def test_a_process_is_killed_and_a_pod_moves(story):
    killed, moved = story.pod(f"{EAST}-0"), story.pod(f"{EAST}-2")
    killed.signal(signal.SIGKILL)
    eventually(lambda: killed.restarts == 1, SECONDS, what="the restart")
    story.wait_voters(EAST, 3)
    os.chown(moved.volumes["data"], 0, 0)  # as some drivers attach a volume: the kubelet then opens all of its files to the group
    story.type(f"kubectl delete pod {EAST}-2")
    story.wait_log(f"{EAST}-2", "has its store")
    story.wait_voters(EAST, 3)
    assert story.pod(f"{EAST}-2").address != moved.address and story.pod(f"{EAST}-2").restarts == 0
    assert (moved.volumes["data"] / "data" / "node-id").stat().st_mode & 0o077 == 0


def test_another_region(story):
    before = story.secrets()
    story.plane.call("POST", f"/api/v1/namespaces/{SPACE}/persistentvolumeclaims", CLAIM)
    story.follow(SECTIONS["Another region, and settings"])
    assert before.items() < story.secrets().items()


def test_grow_lose_the_majority_and_shrink(story):
    grow, _, shrink = SECTIONS["Grow and shrink"].partition("To shrink")
    first = story.pod(f"{WEST}-0")
    story.follow(grow)
    story.wait_voters(WEST, 3)
    assert story.pod(f"{WEST}-0") is first and first.restarts == 0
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
    assert [story.pod(f"{EAST}-{i}") for i in range(3)] == pods and [pod.restarts for pod in pods] == [0, 0, 0]

    # Time alone renews one, too.
    story.plane.call("PATCH", f"/api/v1/namespaces/{SPACE}/secrets/{EAST}-node-1", {"metadata": {"annotations": {"redoubt/renew-at": "1"}}})
    objects = story.read(story.run(story.helm3, "template", "redoubt", CHART, "--values=values.yaml", "--set=regions[0].nodes=5", "--is-upgrade",
                                   "--dry-run=server"))
    assert [name for (kind, name), item in objects.items() if kind == "Secret" and item["data"] != after[name]] == [f"{EAST}-node-1"]


def test_uninstall_loses_nothing(story):
    install = "helm install redoubt packaging/helm/redoubt -f values.yaml --set 'regions[0].nodes=5' --wait"
    story.follow(SECTIONS["Uninstall"])
    eventually(lambda: not story.type("kubectl get pods -o name"), SECONDS, 0.3, "the end of all pods")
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
    site.run(site.helm3, "install", "own", CHART, "--namespace=default", "--values=-", text=json.dumps(values))
    log = site.kubelet.folder / "default" / "own-redoubt-us-west-2-0" / "prepare.log"
    eventually(lambda: log.exists() and "tls.crt is not there yet" in log.read_text(), SECONDS, what="the wait for the certificate")
    secret("own-redoubt-us-west-2-node-0", "ca.crt", "tls.crt", "tls.key")
    address, port = eventually(lambda: site.kubelet.target("default", "own-redoubt-us-west-2", "api"), SECONDS, what="a ready pod")
    assert "Node 00000000000000aa has founded region us-west-2" in log.read_text()
    key, password, _ = (tmp_path / "credentials").read_text().splitlines()[-1].split()
    assert "210987654321" in site.type(f"AWS_ACCESS_KEY_ID={key} AWS_SECRET_ACCESS_KEY={password} AWS_ENDPOINT_URL=http://{address}:{port} "
                                       "aws --region us-west-2 sts get-caller-identity")
