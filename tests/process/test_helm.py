"""The Helm chart and docs/kubernetes.md, on a real Kubernetes (kubernetes.py).

The tests that follow the page are one story, in the page's order. cert-manager, the Prometheus Operator and gateways do not run here, so their
resources are checked by their schemas.
"""
import base64
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import ssl
import subprocess
import urllib.request

import pytest

from chart_site import CHART, EAST, ISSUER, SECTIONS, SPACE, WEST, Application, external_secrets, put, release, values_blocks, wait_serving
from chart_site import find_programs, start_site  # noqa: F401
from cluster import BINARY, eventually
from kubernetes import SECONDS

KEYS = {"redoubt-authority", "redoubt-credentials", f"{EAST}-root-key", f"{WEST}-root-key"}
CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups", "namespace": SPACE},
         "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}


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


def test_each_release_has_its_own_job(site):
    def job_in(space, **more):
        objects = site.render({"metrics": {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}, **more}}, f"--namespace={space}")
        [job] = [row["replacement"] for row in objects["ServiceMonitor", "redoubt"]["spec"]["endpoints"][0]["relabelings"]
                 if row["targetLabel"] == "job"]
        rules = "".join(rule["expr"] for group in objects["PrometheusRule", "redoubt"]["spec"]["groups"] for rule in group["rules"])
        assert re.fullmatch(re.search(r'up\{job=~"(.*?)"', rules)[1], job) and f'absent(redoubt:node{{job="{job}"}})' in rules
        return job
    assert [job_in("redoubt"), job_in("staging"), job_in("a", job="redoubt/prod")] == ["redoubt", "redoubt/staging/redoubt", "redoubt/prod"]


def test_the_keys_come_from_the_issuer(site):
    objects = site.render({"serviceAccounts": {"issuer": "https://oidc.example.org/id/1", "discovery": True}})
    [provider] = json.loads(objects["ConfigMap", EAST]["data"]["providers.json"])["providers"]
    assert set(provider) == {"issuer", "account", "audiences"}
    assert "service-account" not in json.dumps(objects["StatefulSet", EAST]["spec"]["template"]["spec"]["containers"])


def test_running_pods_stay_in_the_service(site):
    """The pods of any values have the labels by which the Service selects under all others."""
    two = [{"name": "us-east-1", "nodes": 3}, {"name": "eu-west-1", "nodes": 1}]
    renderings = [site.render(values) for values in ({}, {"regions": two}, {"regions": two, "endpoint": {"preferCurrent": False}})]
    for before, after in itertools.permutations(renderings, 2):
        labels = before["StatefulSet", EAST]["spec"]["template"]["metadata"]["labels"]
        assert after["Service", "redoubt"]["spec"]["selector"].items() <= labels.items()


@pytest.mark.parametrize("nodes, values, has_sidecar", [(3, {}, False), (1, {}, True), (1, {"takeTurns": False}, False)])
def test_without_prefer_current_only_turns_need_rights_to_pods(site, nodes, values, has_sidecar):
    two = [{"name": "us-east-1", "nodes": 3}, {"name": "eu-west-1", "nodes": nodes}]
    objects = site.render({"regions": two, "endpoint": {"preferCurrent": False}, **values})
    assert len(objects["StatefulSet", EAST]["spec"]["template"]["spec"]["containers"]) == 1 + has_sidecar
    assert any("pods" in rule["resources"] for rule in objects["Role", EAST]["rules"]) == has_sidecar


def test_a_former_image_refuses_only_newer_values(site):
    values = {"regions": [{"name": "us-east-1", "nodes": 3}, {"name": "eu-west-1", "nodes": 1}], "image": {"tag": "0.3.0"}}
    site.submit(site.render(values))
    for newer in ({"protect": True}, {"persistence": {"initialSize": "1Gi"}}):
        assert "raise image.tag" in site.render(values | newer, fails=True)


def test_no_role_reaches_secrets_or_workloads(site):
    objects = site.render({**EVERYTHING, "protect": True, "persistence": {"initialSize": "1Gi"}})
    site.submit(objects)
    rules = [rule for (kind, _), item in objects.items() if kind == "Role" for rule in item["rules"]]
    assert {resource for rule in rules for resource in rule["resources"]} == {"configmaps", "pods", "persistentvolumeclaims"}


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
    ({"regions": [{**ONE, "generation": 1799000000}]}, r"no other site"),
    ({"fullnameOverride": "r" * 43}, r"more than 52 characters"),
])
def test_refusals(site, values, complaint):
    assert re.search(complaint, site.render(values, fails=True))


# ---- A deployment that outlives a region ----

@contextlib.contextmanager
def cut_off(site, pod):
    """The pod's peer port and the others' drop each other's packets. Clients and the API server still reach it."""
    address = site.pod(pod).address
    site.cluster.inside("nft", "-f", "-", text="table ip cut { chain cut { type filter hook forward priority -1; "
                        f"ip saddr {address} tcp dport 7500 drop; ip daddr {address} tcp dport 7500 drop; }}; }}\n")
    yield
    site.cluster.inside("nft", "delete", "table", "ip", "cut")


def upgrade_and_watch(site, options):
    """Returns the largest number of regions that lacked a majority of ready pods at the same time."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        upgrade, most = pool.submit(site.type, f"helm upgrade redoubt {CHART} -f release.yaml {options}"), 0
        while not concurrent.futures.wait([upgrade], 0.5).done:
            sets = site.cluster.get(SPACE, "statefulsets")["items"]
            most = max(most, sum(2 * row["status"].get("readyReplicas", 0) < row["spec"]["replicas"] for row in sets))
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
