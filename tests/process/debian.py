"""Bare Debian machines on one network, each with systemd as its first process: containers of systemd-nspawn, on overlays of one minimal
installation. They reach each other and nothing else, so what apt installs there is fetched for them beforehand. Needs root.

    with Machines(["a", "b"], [package, "awscli"]) as machines:
        machines["a"].run("sudo apt install ./redoubt_*.deb")
"""
import os
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

import programs
from cluster import BINARY, eventually
from machine import lacks
from netns import Network
from page import MARK, Shell

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"
USER = "operator1"
SECONDS = 400
MEMORY, ROOM = "/dev/shm", 8 * 2**30
PATH = "/usr/local/bin:/usr/bin:/bin"
# Its mounts go with the process. Whatever this machine has, nspawn sees one tree of control groups, with the group made for it at the top.
# A machine has a network namespace of its own, whose settings a container engine changes to publish a port.
BOOT = """set -e
echo $$ >"$1/cgroup.procs"
exec nsenter --net="/run/netns/$4" unshare --mount --cgroup --pid --fork --mount-proc sh -ec '
    mount -t tmpfs none /run
    mount -t tmpfs none /sys/fs/cgroup
    mount -t cgroup2 none /sys/fs/cgroup
    mount -t overlay none -o "lowerdir=$1,upperdir=upper,workdir=work,volatile" root
    export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
    exec systemd-nspawn --quiet --boot --directory=root --machine="$2" --register=no --keep-unit \
        --resolv-conf=off --timezone=off --link-journal=no --console=pipe $3' sh "$2" "$3" "$5"
"""
FETCH = """set -e
mount -t overlay none -o "lowerdir=$1,upperdir=fetched,workdir=work" root
shift
mount --bind /dev/null root/dev/null
cp /etc/resolv.conf /etc/hosts root/etc/
chroot root apt-get -qq update
chroot root apt-get -qq install --download-only "$@"
: >root/etc/resolv.conf
"""


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=more.pop("timeout", SECONDS), **more)
    assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout[-6000:]}"
    return done.stdout


def minimal_installation(release=None):
    """Returns a folder with Debian's required packages, systemd, sudo, and a user who may use it. The packages come from this machine's sources.
    `release` is a codename, and defaults to this machine's."""
    codename = platform.freedesktop_os_release()["VERSION_CODENAME"]
    release = release or codename

    def sources():
        return run("apt-get", "indextargets", "--format", f"deb $(REPO_URI) {release} main", "Created-By: Packages", "Origin: Debian",
                   f"Codename: {codename}", "Component: main").splitlines()

    def install(folder):
        if not sources():
            programs.run("apt-get", "update")
        if not sources():
            raise LookupError(f"the package sources have no Debian {codename}")
        programs.run("unshare", "--mount", "mmdebstrap", "--variant=minbase", "--include=systemd-sysv,sudo", release, folder, sources()[0])
        programs.run("chroot", folder, "useradd", "--create-home", USER)
        (folder / "etc/sudoers.d" / USER).write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
        (folder / "etc/apt/apt.conf.d/90unattended").write_text('APT::Get::Assume-Yes "true";\nDpkg::Use-Pty "false";\n')
    try:
        return programs.cached(f"debian-{release}", "usr", install).parent
    except LookupError as error:
        return lacks(f"a minimal Debian: {error}")


def own_control_group():
    """In the unified tree, which may be mounted beside the old ones."""
    tree = run("findmnt", "--noheadings", "--first-only", "--types", "cgroup2", "--output", "TARGET").strip()
    return pathlib.Path(tree + pathlib.Path("/proc/self/cgroup").read_text().rpartition("0::")[2].strip())


class Terminal(Shell):
    """The user's shell on a machine."""

    def __init__(self, command):
        self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def enter(self, command):
        """Its output and exit status. The command does not get the shell's own input."""
        assert MARK not in command
        return self.run(f"{{ {command}\n}} </dev/null; status=$?"), self.run("echo $status")


class Machine:
    def __init__(self, name, address, folder, group):
        self.name, self.address, self.folder, self.group = name, address, folder, group
        self.process, self.pid, self.boot_command = None, None, None

    def boot(self, lower, namespace, hosts, options):
        for part in ("upper/etc", "work", "root"):
            (self.folder / part).mkdir(parents=True)
        (self.folder / "upper/etc/hosts").write_text(hosts)
        (self.folder / "upper/etc/hostname").write_text(f"{self.name}\n")
        self.boot_command = ["sh", "-c", BOOT, "sh", self.group, lower, self.name, namespace, options]
        self.switch_on()

    def switch_on(self):
        self.group.mkdir()
        with open(self.folder / "console", "w", encoding="utf-8") as console:
            self.process = subprocess.Popen(self.boot_command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=console, stderr=console)

    def reboot(self):
        """Cuts the power and boots again. It does not wait for the services to start."""
        self.switch_off()
        shutil.rmtree(self.folder / "work/work")  # a volatile overlay refuses its former work folder
        self.switch_on()
        self.pid = eventually(self.first_process, SECONDS, what=f"{self.name}'s systemd")

    def replace(self):
        """Boots a bare machine with the same name and address. The former disk is kept for swap_disks."""
        self.switch_off()
        kept = {name: (self.folder / "upper/etc" / name).read_text() for name in ("hosts", "hostname")}
        shutil.rmtree(self.folder / "former", ignore_errors=True)
        (self.folder / "upper").rename(self.folder / "former")
        shutil.rmtree(self.folder / "work/work")
        (self.folder / "upper/etc").mkdir(parents=True)
        for name, text in kept.items():
            (self.folder / "upper/etc" / name).write_text(text)
        self.switch_on()
        self.wait()

    def swap_disks(self):
        """Boots the machine that `replace` has put aside, and puts the present one aside."""
        self.switch_off()
        for old, new in (("upper", "swapped"), ("former", "upper"), ("swapped", "former")):
            (self.folder / old).rename(self.folder / new)
        self.reboot()
        self.wait()

    def install_build(self, *loaded):
        """Installs the tested program, the libraries that it needs and the units, which is much quicker than building the package.
        `loaded` are the paths of libraries that the program opens by itself."""
        debians = f"LD_LIBRARY_PATH=/usr/lib/{platform.machine()}-linux-gnu"  # A newer compiler may have put its own libraries before these.
        for library in [*loaded, *re.findall(r"=> (/\S+)", run("env", debians, "ldd", BINARY, *loaded))]:
            if not self.path(library[1:]).exists():
                shutil.copy(library, self.path(library[1:]))
        shutil.copy(BINARY, self.path("usr/bin/redoubt"))
        self.path("usr/bin/redoubt").chmod(0o755)
        for unit in (*PACKAGING.glob("*.service"), *PACKAGING.glob("*.socket")):
            shutil.copy(unit, self.path("lib/systemd/system"))
        shutil.copy(PACKAGING / "redoubt.sysusers", self.path("usr/lib/sysusers.d/redoubt.conf"))
        self.run("sudo systemd-sysusers; sudo systemctl daemon-reload")

    def first_process(self):
        assert self.process.poll() is None, f"{self.name} does not boot: {(self.folder / 'console').read_text()}"
        members = self.group / "payload/init.scope/cgroup.procs"
        if members.exists() and len(pids := members.read_text().split()) == 1:  # more while it has forked
            return int(pids[0])
        return None

    def wait(self):
        self.pid = eventually(self.first_process, SECONDS, what=f"{self.name}'s systemd")
        eventually(lambda: self.attempt("sudo systemctl is-system-running").stdout.strip() in ("running", "degraded"), SECONDS, 0.2,
                   f"{self.name}'s boot")

    def command(self, *words):
        return ["nsenter", f"--target={self.pid}", "--all", "setpriv", f"--reuid={USER}", f"--regid={USER}", "--init-groups", "env", "-i",
                f"--chdir=/home/{USER}", f"HOME=/home/{USER}", f"PATH={PATH}", "LANG=C.UTF-8", "AWS_EC2_METADATA_DISABLED=true", *words]

    def attempt(self, line):
        return subprocess.run(self.command("bash", "-ec", line), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=SECONDS)

    def run(self, line):
        """What it prints, typed by the user. It must succeed."""
        done = self.attempt(line)
        assert done.returncode == 0, f"{self.name}$ {line}\n{done.stdout[-4000:]}\n{self.attempt('sudo journalctl -u redoubt -n 30').stdout}"
        return done.stdout.strip()

    def terminal(self):
        return Terminal(self.command("bash"))

    def path(self, path):
        """A file of the machine, as seen from here."""
        return pathlib.Path("/proc", str(self.pid), "root", path)

    def switch_off(self):
        if self.process:
            (self.group / "cgroup.kill").write_text("1")
            eventually(lambda: "populated 0" in (self.group / "cgroup.events").read_text(), 60, what=f"the end of {self.name}")
            self.process.wait(timeout=60)
            for folder, _, _ in os.walk(self.group, topdown=False):
                os.rmdir(folder)
            self.process = None


class Machines(dict):
    """By their names, which they all can resolve. `package` lies in the user's home. apt can install it, and the packages `others`.
    `package` may be None; see Machine.install_build. `shared` has folders of this machine by the paths at which all machines see them."""

    def __init__(self, names, package, *others, release=None, shared=None):
        if os.geteuid() != 0:
            lacks("root's rights, to run containers")
        super().__init__()
        self.options = " ".join(f"--bind={folder}:{path}" for path, folder in (shared or {}).items())
        in_memory = shutil.disk_usage(MEMORY).free > ROOM  # apt writes tens of thousands of files
        self.network, self.folder = None, pathlib.Path(tempfile.mkdtemp(prefix="redoubt-debian-", dir=MEMORY if in_memory else None))
        try:
            self.start(names, self.fetch(minimal_installation(release), package, others))
        except BaseException:
            self.__exit__()
            raise

    def fetch(self, base, package, others):
        """Returns the layers that every machine begins with."""
        home = self.folder / "fetched/home" / USER
        for folder in (home, self.folder / "work", self.folder / "root"):
            folder.mkdir(parents=True)
        owner = (base / "home" / USER).stat()
        os.chown(home, owner.st_uid, owner.st_gid)
        if package:
            shutil.copy(package, home)
            others = (f"/home/{USER}/{package.name}", *others)
        if others:
            run("unshare", "--mount", "sh", "-c", FETCH, "sh", base, *others, cwd=self.folder)
        return f"{self.folder}/fetched:{base}"

    def start(self, names, lower):
        try:
            self.network = Network(len(names))
        except OSError as error:
            lacks(f"network namespaces: {error}")
        hosts = "127.0.0.1 localhost\n" + "".join(f"{self.network.address(i)} {name}\n" for i, name in enumerate(names))
        for i, name in enumerate(names):
            self[name] = Machine(name, self.network.address(i), self.folder / name, own_control_group() / self.network.namespace(i))
            self[name].boot(lower, self.network.namespace(i), hosts, self.options)
        for machine in self.values():
            machine.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for machine in self.values():
            machine.switch_off()
        if self.network:
            self.network.close()
        shutil.rmtree(self.folder)
