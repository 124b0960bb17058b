"""Compiles the program for one architecture, and collects the libraries that it needs."""
import dataclasses
import os
import pathlib
import shutil

from shell import output, run
from sysroot import Package, Sysroot

# Paths below the prefix. base/self.h has the first three too.
PROGRAM, ARCHIVE_PROGRAM, LIBRARIES = "bin/redoubt", "libexec/redoubt.bin", "lib/redoubt"
NOTICES = "share/doc/redoubt/bundled"
# The program opens these libraries while it runs, so its headers do not name them.
DATABASE_CLIENTS = ("libpq.so.5", "libmariadb.so.3", "libmariadb3/plugin/caching_sha2_password.so", "libmariadb3/plugin/sha256_password.so",
                    "libmariadb3/plugin/client_ed25519.so")


@dataclasses.dataclass(frozen=True)
class Release:
    number: str  # such as 0.3.0
    build: str  # the commit's time, which orders the builds of one number
    source: pathlib.Path  # a copy of the checkout, in whose folder build/ the native package was compiled
    native_package: pathlib.Path

    @classmethod
    def of(cls, source: pathlib.Path, native_package: pathlib.Path) -> "Release":
        version = output("dpkg-deb", "--field", native_package, "Version").strip()
        number, _, build = version.partition("~")[0].partition("+")
        return cls(number, build, source, native_package)

    @property
    def version(self) -> str:
        return f"{self.number}+{self.build}"

    @property
    def commit(self) -> str:
        """It is empty for a checkout with changes."""
        return os.environ.get("REDOUBT_COMMIT", "")

    @property
    def time(self) -> int:
        return int(os.environ["SOURCE_DATE_EPOCH"])


class Bundle:
    def __init__(self, release: Release, architecture: str) -> None:
        self.release, self.architecture = release, architecture
        self.folder = release.source.parent / architecture
        self.sysroot = Sysroot(architecture, self.folder)
        self.build = self.folder / "build"
        self.sysroot.build(release.source, self.build, ["redoubt", "redoubt_launcher"], "-DREDOUBT_PORTABLE=ON", f"-DREDOUBT_COMMIT={release.commit}")
        opened = [self.sysroot.libraries / name for name in DATABASE_CLIENTS]
        self.libraries = sorted(self.sysroot.needed_by(self.build / "redoubt", *opened) | set(opened))

    def packages(self) -> list[Package]:
        """Returns the Debian packages from which the libraries come."""
        return sorted({self.sysroot.owner(path) for path in self.libraries}, key=lambda package: package.name)

    def install(self, prefix: pathlib.Path, has_launcher: bool) -> None:
        """Replaces the native program of an installation with this program and its libraries."""
        strip = self.sysroot.tool("strip")
        (prefix / PROGRAM).unlink(missing_ok=True)
        run(strip, "-o", prefix / (ARCHIVE_PROGRAM if has_launcher else PROGRAM), self.build / "redoubt")
        if has_launcher:
            run(strip, "-o", prefix / PROGRAM, self.build / "redoubt_launcher")
        (prefix / LIBRARIES).mkdir(parents=True)
        for library in self.libraries:
            is_loader = library.name.startswith("ld-linux")
            copy = shutil.copyfile(library, prefix / LIBRARIES / ("ld.so" if is_loader else library.name))
            copy.chmod(0o755 if is_loader else 0o644)
        self.install_notices(prefix / NOTICES)
        with open(prefix / "share/doc/redoubt/copyright", "a", encoding="utf-8") as notices:
            notices.write("\n==== Bundled libraries\n\nThis portable build links libraft dynamically, like its other libraries. The folder\n"
                          "bundled/ has the version and the notices of each library.\n")

    def install_notices(self, folder: pathlib.Path) -> None:
        for package in self.packages():
            (folder / package.name).mkdir(parents=True)
            (folder / package.name / "control").write_text(package.control)
            shutil.copyfile(self.sysroot.root / "usr/share/doc" / package.name / "copyright", folder / package.name / "copyright")
        # The notices refer to these texts, which only Debian's systems have.
        texts = [path for path in sorted(pathlib.Path("/usr/share/common-licenses").iterdir()) if not path.is_symlink()]
        (folder / "common-licenses").write_text("".join(f"==== {path}\n\n{path.read_text()}\n" for path in texts))

    def write_symbols(self, path: pathlib.Path) -> None:
        run(self.sysroot.tool("objcopy"), "--only-keep-debug", "--compress-debug-sections", self.build / "redoubt", path)
        path.chmod(0o644)
