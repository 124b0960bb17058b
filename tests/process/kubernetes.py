"""A real Kubernetes on one node, with a kubelet, containerd, kube-proxy and CoreDNS. It needs no registry, and leaves the machine as it is.

The calling process joins the cluster's network, so it reaches pods and Services by their addresses. Every namespace enforces the Pod Security
Standard "restricted". The cluster has no control groups, so limits of memory and CPU do not apply."""
import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading

import evidence
from cluster import BINARY
from machine import lacks
from programs import find_installed, find_sources
from tools import leave_the_network

HERE = pathlib.Path(__file__).resolve().parent
PACKAGING = HERE.parents[1] / "packaging"
SECONDS = 180
VOLUMES = 70
CONDA = ("kubernetes-server", "kubernetes-node", "kubernetes-client", "kubernetes-helm", "coredns", "etcd")
DEBS = ("containerd", "crun", "libyajl2", "containernetworking-plugins", "nftables", "libnftables1", "libnftnl11")
REPOSITORY = "registry.example.org/redoubt"


def find_tools():
    """Returns the folders of conda-forge's and of Debian's programs. No program comes from the PATH, where kubectl may be a cloud's wrapper."""
    try:
        return find_installed("bin/kubelet", *CONDA).parents[1], find_sources("usr/bin/containerd", *DEBS).parents[2]
    except LookupError as error:
        return lacks(f"Kubernetes: {error}")


class Kubernetes:
    def __init__(self):
        if os.geteuid() != 0:
            lacks("root, for the namespaces of pods")
        self.conda, self.debs = find_tools()
        self.folder = evidence.create("kubernetes-")
        self.environment = {"PATH": f"{self.conda}/bin:{os.environ['PATH']}", "HOME": str(self.folder), "KUBECONFIG": str(self.folder / "kubeconfig")}
        self.process, self.is_closing = None, threading.Event()

    def __enter__(self):
        self.make_pause_image()
        self.version = self.make_our_image(BINARY, "redoubt")
        leave_the_network()
        namespaces = ["unshare", "--mount", "--pid", "--uts", "--ipc", "--fork", "--kill-child", "--mount-proc", "--propagation", "private"]
        self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *namespaces, HERE / "kubernetes-up", self.folder, self.conda, self.debs],
                                        env={"PATH": os.environ["PATH"]}, stdout=subprocess.PIPE, text=True)
        assert (said := self.process.stdout.readline()) == "ready\n", said
        self.publish(self.version)
        self.make_volumes()
        threading.Thread(target=self.announce_balancers, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.is_closing.set()
        self.process.kill()
        self.process.wait()
        evidence.discard(self.folder)

    def make_pause_image(self):
        """This image holds a pod's namespaces. It has one static program, which sleeps."""
        self.run("gcc", "-static", "-Os", "-x", "c", "-o", "pause", "-", text="#include <unistd.h>\nint main(void) { for (;;) pause(); }")
        self.run("tar", "-cf", "layer.tar", "pause")
        layer = hashlib.sha256((self.folder / "layer.tar").read_bytes()).hexdigest()
        (self.folder / "config.json").write_text(json.dumps({
            "architecture": self.run("dpkg", "--print-architecture").strip(), "os": "linux", "config": {"Entrypoint": ["/pause"], "User": "65535"},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{layer}"]}}))
        (self.folder / "manifest.json").write_text('[{"Config": "config.json", "RepoTags": ["localhost/pause:1"], "Layers": ["layer.tar"]}]')
        self.run("tar", "-cf", "pause.tar", "manifest.json", "config.json", "layer.tar")

    def make_our_image(self, program, name):
        """Writes NAME.tar, and returns its version. The package has only the program, which is much quicker than packaging/build."""
        version, package = self.run(program, "version").split()[1], self.folder / f"{name}-package"
        for part in ("DEBIAN", "usr/bin", "usr/share/doc/redoubt"):
            (package / part).mkdir(parents=True)
        self.run("strip", "-o", package / "usr/bin/redoubt", program)
        shutil.copy(PACKAGING / "debian/copyright", package / "usr/share/doc/redoubt")
        (package / "DEBIAN/control").write_text(f"Package: redoubt\nVersion: {version}\nMaintainer: test\nDescription: test\n"
                                                f"Architecture: {self.run('dpkg', '--print-architecture')}")
        self.run("dpkg-deb", "-Znone", "--nocheck", "--build", package, f"{name}.deb")
        self.run(sys.executable, "-B", PACKAGING / "image", f"{name}.deb", f"{name}.tar")
        return version

    def add_former_image(self, program):
        version = self.make_our_image(program, "former")
        self.inside("ctr", "-n", "k8s.io", "images", "import", self.folder / "former.tar")
        self.publish(version)

    def publish(self, version):
        self.inside("ctr", "-n", "k8s.io", "images", "tag", f"docker.io/library/redoubt:{version}", f"{REPOSITORY}:{version}")

    def make_volumes(self):
        """No volume is used twice."""
        anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
        items = [{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
                  "allowVolumeExpansion": True,
                  "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}]
        for i in range(VOLUMES):
            (path := self.folder / f"volumes/{i}").mkdir(parents=True)
            items.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"local-{i}"},
                          "spec": {"storageClassName": "local", "capacity": {"storage": "100Gi"}, "local": {"path": str(path)},
                                   "accessModes": ["ReadWriteMany" if i == 0 else "ReadWriteOnce"], "nodeAffinity": anywhere}})
        self.create(*items)

    def announce_balancers(self):
        """`helm --wait` waits until a Service of the type LoadBalancer has an address."""
        with subprocess.Popen(["setpriv", "--pdeathsig=KILL", "kubectl", "get", "services", "--all-namespaces", "--watch", "--no-headers"],
                              env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as watch:
            for space, name, kind, address, outside, *_ in map(str.split, watch.stdout):
                if (kind, outside) == ("LoadBalancer", "<pending>"):
                    self.run("kubectl", "patch", f"--namespace={space}", "service", name, "--subresource=status", "--type=merge",
                             f"--patch={json.dumps({'status': {'loadBalancer': {'ingress': [{'hostname': f'{address}.test'}]}}})}")

    def run(self, *words, text=None, fails=False):
        """Returns what the program prints, or with `fails` its complaint."""
        done = subprocess.run(list(map(str, words)), cwd=self.folder, env=self.environment, input=text or "", capture_output=True, text=True,
                              timeout=3 * SECONDS)
        assert (done.returncode != 0) == fails, f"{words}: {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done.stderr if fails else done.stdout

    def inside(self, program, *words, text=None):
        """Runs a program of the node, such as ctr or nft, among the node's mounts."""
        first, = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        return self.run("nsenter", f"--target={first}", "--mount", "--pid", "env", f"PATH={self.folder}/bin:{self.debs}/usr/bin", program, *words,
                        text=text)

    def find_processes(self, pattern):
        """Returns the ids of this node's processes whose command line matches. Another test's cluster may run the same commands."""
        parents = dict(map(int, line.split()) for line in self.run("ps", "-eo", "pid=,ppid=").splitlines())

        def is_own(pid):
            return pid == self.process.pid or (pid in parents and is_own(parents[pid]))
        return [pid for pid in map(int, self.run("pgrep", "-f", pattern).split()) if is_own(pid)]

    def create(self, *items):
        self.run("kubectl", "create", "--filename=-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))

    def get(self, space, *words):
        return json.loads(self.run("kubectl", "get", f"--namespace={space}", "--output=json", *words))

    def endpoints(self, space, service):
        """Returns the names and addresses of the pods to which the Service leads."""
        pieces = self.get(space, "endpointslices", f"--selector=kubernetes.io/service-name={service}")["items"]
        return {end["targetRef"]["name"]: end["addresses"][0]
                for piece in pieces if piece["ports"] for end in piece["endpoints"] or () if end["conditions"]["ready"]}

    def describe(self):
        logs = sorted((self.folder / "var-log/pods").glob("*/*/*.log"))
        return self.run("kubectl", "get", "pods", "--all-namespaces") + "".join(f"\n--- {path}\n{path.read_text()[-1500:]}" for path in logs)
