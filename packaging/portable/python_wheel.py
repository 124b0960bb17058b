"""Packs the Python package in python/ as a wheel that has the portable program inside."""
import base64
import hashlib
import pathlib
import shutil
import time
import tomllib
import zipfile

import formats
from bundle import Bundle

PACKAGE = "pytest_redoubt"


def metadata(source: pathlib.Path, tags: list[str]) -> dict[str, str]:
    project = tomllib.loads((source / "pyproject.toml").read_text())["project"]
    fields = [("Metadata-Version", "2.1"), ("Name", project["name"]), ("Version", project["version"]), ("Summary", project["description"]),
              ("Requires-Python", project["requires-python"]), *(("Requires-Dist", name) for name in project["dependencies"]),
              *(("Classifier", name) for name in project["classifiers"])]
    plugins = "".join(f"{name} = {module}\n" for name, module in project["entry-points"]["pytest11"].items())
    return {"METADATA": "".join(f"{name}: {value}\n" for name, value in fields), "entry_points.txt": f"[pytest11]\n{plugins}",
            "WHEEL": "Wheel-Version: 1.0\nGenerator: redoubt\nRoot-Is-Purelib: false\n" + "".join(f"Tag: py3-none-{tag}\n" for tag in tags)}


def record(root: pathlib.Path, path: pathlib.Path) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(path.read_bytes()).digest()).decode().rstrip("=")
    return f"{path.relative_to(root)},sha256={digest},{path.stat().st_size}\n"


def wheel(bundle: Bundle, out: pathlib.Path) -> None:
    """The program brings its own C library, so one wheel serves systems with glibc and with musl."""
    root, source = formats.fresh_folder(bundle, "wheel"), bundle.release.source / "python"
    name, tags = f"{PACKAGE}-{bundle.release.number}", [f"{system}_{bundle.sysroot.processor}" for system in ("manylinux_2_17", "musllinux_1_1")]
    shutil.copytree(source / PACKAGE, root / PACKAGE, ignore=shutil.ignore_patterns("__pycache__"))
    program = root / PACKAGE / "program"
    for folder in ("bin", "libexec", "share/redoubt", "share/doc/redoubt"):
        (program / folder).mkdir(parents=True)
    shutil.copyfile(bundle.release.source / "debian/redoubt/usr/share/doc/redoubt/copyright", program / "share/doc/redoubt/copyright")
    formats.add_bundle(bundle, program, has_launcher=True)
    (about := root / f"{name}.dist-info").mkdir()
    for file, text in metadata(source, tags).items():
        (about / file).write_text(text)
    files = sorted(path for path in root.rglob("*") if path.is_file())
    (about / "RECORD").write_text("".join(record(root, path) for path in files) + f"{about.name}/RECORD,,\n")
    with zipfile.ZipFile(out / f"{name}-py3-none-{'.'.join(tags)}.whl", "w") as archive:
        for path in [*files, about / "RECORD"]:
            entry = zipfile.ZipInfo(str(path.relative_to(root)), time.gmtime(bundle.release.time)[:6])
            entry.external_attr = path.stat().st_mode << 16
            archive.writestr(entry, path.read_bytes(), zipfile.ZIP_DEFLATED)
