"""Unpacks Debian's packages for one architecture into a folder, without root's rights and without changing the machine.

The packages are those of Debian 13 with their newest security updates, from the mirrors that the machine uses. apt checks their signatures."""
import dataclasses
import hashlib
import os
import pathlib
import re
import shutil

from shell import ROOT, BuildError, output, run

# The compiler's name for each of Debian's architectures. rpm uses the same names.
PROCESSORS = {"amd64": "x86_64", "arm64": "aarch64"}
DEBIAN = "13"  # the release that scripts/deps names


@dataclasses.dataclass(frozen=True)
class Package:
    name: str
    version: str
    architecture: str
    source: str
    source_version: str
    sha256: str
    control: str

    @classmethod
    def read(cls, archive: pathlib.Path) -> "Package":
        names = output("dpkg-deb", "--show", "--showformat=${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}", archive)
        name, version, architecture, source, source_version = names.split()
        return cls(name, version, architecture, source, source_version, hashlib.sha256(archive.read_bytes()).hexdigest(),
                   output("dpkg-deb", "--field", archive))


class Sysroot:
    def __init__(self, architecture: str, folder: pathlib.Path, *more_packages: str) -> None:
        self.architecture, self.processor = architecture, PROCESSORS[architecture]
        self.root = folder / "sysroot"
        self.libraries = self.root / f"usr/lib/{self.processor}-linux-gnu"
        self.owners: dict[pathlib.Path, Package] = {}

        shutil.rmtree(self.root, ignore_errors=True)
        (self.root / "usr/lib").mkdir(parents=True)
        for name in ("lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        for archive in self.download(folder / "apt", [*output(ROOT / "scripts/deps", "libraries").split(), *more_packages]):
            self.unpack(archive)
        self.confine_links()

    def download(self, state: pathlib.Path, names: list[str]) -> list[pathlib.Path]:
        """apt gets an empty list of installed packages, so it fetches every dependency."""
        shutil.rmtree(state, ignore_errors=True)
        for folder in ("lists/partial", "archives/partial", "sources"):
            (state / folder).mkdir(parents=True)
        (state / "status").touch()
        (state / "sources/debian.sources").write_text(output(ROOT / "scripts/deps", "sources"))
        settings = {"Dir::Etc::SourceList": "/dev/null", "Dir::Etc::SourceParts": state / "sources",
                    "Dir::State": state, "Dir::State::status": state / "status", "Dir::Cache": state, "APT::Architecture": self.architecture,
                    "APT::Architectures": self.architecture, "APT::Sandbox::User": "root", "Debug::NoLocking": "true"}
        apt = ["apt-get", "-qq", *(f"-o{name}={value}" for name, value in settings.items())]
        run(*apt, "update")
        run(*apt, "install", "--download-only", "--no-install-recommends", *names)
        return sorted((state / "archives").glob("*.deb"))

    def unpack(self, archive: pathlib.Path) -> None:
        package = Package.read(archive)
        extract = 'set -o pipefail; dpkg-deb --fsys-tarfile "$1" | tar -xvm --keep-directory-symlink --no-same-owner -C "$2"'
        for line in output("bash", "-c", extract, "bash", archive, self.root).splitlines():
            self.owners[self.root / re.sub(r"^\./lib/", "./usr/lib/", line)] = package

    def confine_links(self) -> None:
        """An absolute link would lead the linker to this machine's own libraries."""
        for link in self.root.rglob("*"):
            if link.is_symlink() and (target := os.readlink(link)).startswith("/"):
                link.unlink()
                link.symlink_to(os.path.relpath(f"{self.root}{target}", link.parent))

    def tool(self, name: str) -> str:
        return f"{self.processor}-linux-gnu-{name}"

    def owner(self, path: pathlib.Path) -> Package:
        return self.owners[path.resolve()]

    def needed_by(self, *files: pathlib.Path) -> set[pathlib.Path]:
        """Returns the libraries that the loader would load for these files, under the names that it would look for."""
        found: set[pathlib.Path] = set()
        pending = list(files)
        while pending:
            file = pending.pop()
            for name in re.findall(r"(?m)^ +NEEDED +(\S+)$", output(self.tool("objdump"), "--private-headers", file)):
                library = self.libraries / name
                if not library.exists():
                    raise BuildError(f"{file.name} needs {name}, which none of the packages for {self.architecture} contains")
                if library not in found:
                    found.add(library)
                    pending.append(library)
        return found

    def build(self, source: pathlib.Path, folder: pathlib.Path, targets: list[str], *options: str) -> None:
        """Compiles the targets with the options of the release preset, which the tests run."""
        run("cmake", "-G", "Ninja", "-S", source, "-B", folder, "--log-level=WARNING", "--toolchain", source / "packaging/portable/toolchain.cmake",
            f"-DREDOUBT_TARGET={self.processor}", f"-DREDOUBT_SYSROOT={self.root}", "-DCMAKE_BUILD_TYPE=Release",
            f"-DCMAKE_C_FLAGS_RELEASE=-O2 -g -DNDEBUG -ffile-prefix-map={source}=.", *options)
        run("ninja", "-C", folder, "--quiet", *targets)
