"""The control plane of Kubernetes as real processes: etcd, the API server, and the controllers that a StatefulSet needs. kubelet.py runs its pods.

It lives in a network of its own, and enforces the Pod Security Standard "restricted" in every namespace.
"""
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request

import evidence
from cluster import eventually
from machine import lacks
from netns import Network, ip
from programs import find_installed
from tools import leave_the_network

SECONDS = 120
PODS_MOST = 10
SERVICES = "198.19.0.0/24"  # of a range for tests of networks
CONTROLLERS = "statefulset,endpointslice,serviceaccount,root-ca-cert-publisher,pvc-protection,disruption,garbagecollector"
PACKAGES = {"helm": "kubernetes-helm", "kubectl": "kubernetes-client", "kube-apiserver": "kubernetes-server",
            "kube-controller-manager": "kubernetes-server", "etcd": "etcd", "bwrap": "bubblewrap"}
ADMISSION = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": [{"name": "PodSecurity", "configuration": {
    "apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
    "defaults": {"enforce": "restricted", "warn": "restricted"}}}]}


def installed(name):
    """Never a program of the PATH: a kubectl there may be a cloud's wrapper."""
    try:
        return str(find_installed(f"bin/{name}", PACKAGES[name]))
    except LookupError as error:
        lacks(f"{name}: {error}")


class ControlPlane:
    """`contexts`: {name: namespace} of its kubeconfig, the first one current."""

    def __init__(self, contexts):
        if os.geteuid() != 0:
            lacks("root, for the namespaces of pods")
        self.programs = {name: installed(name) for name in PACKAGES}
        leave_the_network()
        self.network = Network(PODS_MOST)
        self.address = f"{self.network.subnet}.254"
        self.url, self.token, self.contexts = f"https://{self.address}:6443", secrets.token_hex(16), contexts
        self.folder = evidence.create("kubernetes-")
        self.authority = self.folder / "apiserver.crt"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "KUBECONFIG": str(self.folder / "kubeconfig")}
        self.processes = []

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()
        self.network.close()
        evidence.discard(self.folder)

    def spawn(self, name, *arguments):
        with open(self.folder / f"{name}.log", "wb") as log:
            self.processes.append(subprocess.Popen(["setpriv", "--pdeathsig=KILL", self.programs[name], *arguments], cwd=self.folder,
                                                   env={**self.environment, "GOGC": "400"}, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def start(self):
        ip("route", "add", "local", SERVICES, "dev", "lo")
        (self.folder / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        (self.folder / "admission").write_text(json.dumps(ADMISSION))
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": next(iter(self.contexts)),
            "clusters": [{"name": "here", "cluster": {"server": self.url, "certificate-authority": str(self.authority)}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": name, "context": {"cluster": "here", "user": "admin", "namespace": namespace}}
                         for name, namespace in self.contexts.items()]}))
        (self.folder / "kubeconfig").chmod(0o600)
        self.run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", "accounts.key")
        self.spawn("etcd", "--data-dir=etcd", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
                   "--listen-peer-urls=http://127.0.0.1:2380")
        self.spawn("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.", f"--bind-address={self.address}",
                   f"--advertise-address={self.address}", f"--service-cluster-ip-range={SERVICES}", "--token-auth-file=tokens",
                   "--authorization-mode=RBAC", "--admission-control-config-file=admission", "--enable-priority-and-fairness=false",
                   "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=accounts.key",
                   "--service-account-signing-key-file=accounts.key")
        eventually(self.is_ready, SECONDS, 0.2, "the API server's readiness")
        self.spawn("kube-controller-manager", "--kubeconfig=kubeconfig", f"--controllers={CONTROLLERS}", "--leader-elect=false", "--secure-port=0",
                   f"--root-ca-file={self.authority}", "--kube-api-qps=200", "--kube-api-burst=200")

    def is_ready(self):
        for process in self.processes:
            assert process.poll() is None, (self.folder / f"{pathlib.Path(process.args[2]).name}.log").read_text()[-3000:]
        try:
            self.trust = ssl.create_default_context(cafile=self.authority)
            return self.open("GET", "/readyz").read() == b"ok"
        except OSError:
            return False

    def open(self, method, path, body=None, timeout=SECONDS):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(), method=method,
                                         headers={"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.trust))
        return opener.open(request, timeout=timeout)

    def call(self, method, path, body=None):
        """The API's answer; None where the object is not there, or is another one by now."""
        try:
            with self.open(method, path, body) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            if error.code in (404, 409):
                return None
            raise

    def run(self, name, *arguments, text=None, fails=False):
        """What the program prints; with `fails`, its complaint."""
        done = subprocess.run([self.programs.get(name, name), *map(str, arguments)], cwd=self.folder, env=self.environment, input=text or "",
                              capture_output=True, text=True, timeout=3 * SECONDS)
        assert (done.returncode != 0) == fails, f"{name} {arguments}: {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done.stderr if fails else done.stdout
