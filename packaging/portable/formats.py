"""Packs a bundle as an archive, a deb and an rpm. The files that do not depend on the processor come from the native build."""
import hashlib
import pathlib
import re
import shutil

import sbom
from bundle import Bundle
from shell import output, run

HERE = pathlib.Path(__file__).resolve().parent
SBOM = "share/redoubt/sbom.cdx.json"


def fresh_folder(bundle: Bundle, name: str) -> pathlib.Path:
    shutil.rmtree(bundle.folder / name, ignore_errors=True)
    return bundle.folder / name


def add_bundle(bundle: Bundle, prefix: pathlib.Path, has_launcher: bool = False) -> None:
    bundle.install(prefix, has_launcher)
    (prefix / SBOM).write_text(sbom.describe(bundle))


def install_native(bundle: Bundle, root: pathlib.Path, prefix: str) -> pathlib.Path:
    """The units name the program below `prefix`. Returns that folder inside `root`."""
    source, installed = bundle.release.source, root / prefix[1:]
    output("env", f"DESTDIR={root}", "cmake", "--install", source / "build", "--prefix", prefix)
    shutil.copyfile(source / "debian/redoubt/usr/share/doc/redoubt/copyright", installed / "share/doc/redoubt/copyright")
    return installed


def archive(bundle: Bundle, out: pathlib.Path) -> None:
    root, name = fresh_folder(bundle, "archive"), f"redoubt-{bundle.release.number}-linux-{bundle.architecture}"
    add_bundle(bundle, install_native(bundle, root, "/usr/local").rename(root / name), has_launcher=True)
    # Every tar can read gzip, also BusyBox's.
    run("tar", "--create", "--file", out / f"{name}.tar.gz", "--use-compress-program=gzip --no-name", "--sort=name", "--owner=0", "--group=0",
        "--numeric-owner", f"--mtime=@{bundle.release.time}", "--directory", root, name)
    (out / f"{name}.cdx.json").write_text(sbom.describe(bundle))
    bundle.write_symbols(out / f"{name}.debug")


def deb(bundle: Bundle, out: pathlib.Path) -> pathlib.Path:
    """The package keeps the native package's name and scripts, so either package can replace the other."""
    root = fresh_folder(bundle, "deb")
    run("dpkg-deb", "--raw-extract", bundle.release.native_package, root)
    add_bundle(bundle, root / "usr")
    files = sorted(path for path in root.rglob("*") if path.is_file() and path.parent != root / "DEBIAN")
    (root / "DEBIAN/md5sums").write_text("".join(f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(root)}\n" for path in files))

    def without_libraries(relations: str) -> str:
        return ", ".join(relation for relation in relations.split(", ") if not re.match(r"lib|zlib", relation))

    control = (root / "DEBIAN/control").read_text()
    control = re.sub(r"(?m)^(Depends|Recommends): (.*)", lambda field: f"{field[1]}: {without_libraries(field[2])}", control)
    control = re.sub(r"(?s) Password rotation needs .*", " This package contains all libraries that the program needs.\n", control)
    sources = sorted({f"{package.source} (= {package.source_version})" for package in bundle.packages()})
    for name, value in {"Version": bundle.release.version, "Architecture": bundle.architecture, "Built-Using": ", ".join(sources),
                        "Installed-Size": sum(path.stat().st_size // 1024 + 1 for path in files)}.items():
        control = re.sub(rf"(?m)^{name}: .*", f"{name}: {value}", control)
    (root / "DEBIAN/control").write_text(control)

    package = out / f"redoubt_{bundle.release.version}_{bundle.architecture}.deb"
    output("dpkg-deb", "--root-owner-group", "-Zxz", "--build", root, package)
    return package


def rpm(bundle: Bundle, out: pathlib.Path) -> None:
    top = fresh_folder(bundle, "rpm")
    add_bundle(bundle, install_native(bundle, top / "files", "/usr"))
    macros = {"_topdir": top, "_dbpath": top / "database", "_rpmdir": out, "redoubt_files": top / "files", "redoubt_version": bundle.release.number,
              "redoubt_build": bundle.release.build}
    definitions = [f"--define={name} {value}" for name, value in macros.items()]
    output("rpmbuild", "-bb", "--quiet", f"--target={bundle.sysroot.processor}-linux", *definitions, HERE / "redoubt.spec")
