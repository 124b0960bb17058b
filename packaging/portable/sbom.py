"""Describes a portable build as a software bill of materials, in CycloneDX 1.5."""
import datetime
import hashlib
import json
import urllib.parse
import uuid

from bundle import Bundle
from sysroot import DEBIAN, Package

CONSOLE_BUILD_TOOLS = ("@gfx/zopfli", "esbuild")  # the console's other npm dependencies are in the program

Component = dict[str, object]


def library(name: str, version: str, purl: str) -> Component:
    return {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl}


def debian_library(package: Package) -> Component:
    """Debian's advisories name source packages. Grype reads that name from the qualifier `upstream`, and Trivy from its properties."""
    qualifiers = {"arch": package.architecture, "distro": f"debian-{DEBIAN}", "upstream": f"{package.source}@{package.source_version}"}
    purl = f"pkg:deb/debian/{urllib.parse.quote(package.name)}@{urllib.parse.quote(package.version)}?{urllib.parse.urlencode(qualifiers)}"
    return library(package.name, package.version, purl) | {
        "hashes": [{"alg": "SHA-256", "content": package.sha256}],
        "properties": [{"name": "aquasecurity:trivy:SrcName", "value": package.source},
                       {"name": "aquasecurity:trivy:SrcVersion", "value": package.source_version}]}


def console_libraries(bundle: Bundle) -> list[Component]:
    locked = json.loads((bundle.release.source / "console/package-lock.json").read_text())["packages"]
    versions = {name: locked[f"node_modules/{name}"]["version"] for name in locked[""]["dependencies"] if name not in CONSOLE_BUILD_TOOLS}
    return [library(name, version, f"pkg:npm/{urllib.parse.quote(name)}@{version}") for name, version in versions.items()]


def describe(bundle: Bundle) -> str:
    """The serial number is derived from the contents, so that a repeated build gives the same text."""
    release = bundle.release
    libraries = [debian_library(package) for package in bundle.packages()] + console_libraries(bundle)
    facts = {"redoubt:architecture": bundle.architecture, "redoubt:commit": release.commit}
    document = {
        "metadata": {
            "timestamp": datetime.datetime.fromtimestamp(release.time, datetime.timezone.utc).isoformat(),
            "component": {"type": "application", "bom-ref": "redoubt", "name": "redoubt", "version": release.version,
                          "properties": [{"name": name, "value": value} for name, value in facts.items() if value]}},
        # Scanners choose their list of advisories by the operating system.
        "components": [{"type": "operating-system", "bom-ref": "debian", "name": "debian", "version": DEBIAN}, *libraries],
        "dependencies": [{"ref": "redoubt", "dependsOn": [entry["bom-ref"] for entry in libraries]}],
    }
    serial = uuid.UUID(bytes=hashlib.sha256(json.dumps(document).encode()).digest()[:16], version=4)
    return json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.5", "serialNumber": serial.urn, "version": 1, **document}, indent=2) + "\n"
