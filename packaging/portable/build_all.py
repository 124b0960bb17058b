"""The second half of `packaging/build --all`: builds the portable files for every architecture. README.md explains how they work."""
import argparse
import hashlib
import pathlib
import shutil
import sys

import formats
from bundle import Bundle, Release
from python_wheel import wheel
from shell import ROOT, BuildError, run
from sysroot import PROCESSORS


def build(release: Release, out: pathlib.Path) -> None:
    debs = []
    for architecture in PROCESSORS:
        print(f"Building the portable files for {architecture}.", flush=True)
        bundle = Bundle(release, architecture)
        formats.archive(bundle, out)
        formats.rpm(bundle, out)
        wheel(bundle, out)
        debs.append(formats.deb(bundle, out))
    run(ROOT / "packaging/image", *debs, out / f"redoubt_{release.number}.oci.tar")
    sums = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(out.iterdir())]
    (out / "SHA256SUMS").write_text("".join(sums))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", type=pathlib.Path, help="the copy of the checkout in which the native package was built")
    parser.add_argument("package", type=pathlib.Path, help="the native package")
    parser.add_argument("out", type=pathlib.Path, help="the folder to replace with the results")
    options = parser.parse_args()
    source = options.source.resolve()
    # A failed build must not leave a folder that looks complete.
    staged = source.parent / "portable"
    shutil.rmtree(staged, ignore_errors=True)
    shutil.rmtree(options.out, ignore_errors=True)
    staged.mkdir()
    try:
        build(Release.of(source, options.package.resolve()), staged)
    except BuildError as error:
        print(f"packaging/build: {error}", file=sys.stderr)
        return 1
    shutil.move(staged, options.out)
    return 0


if __name__ == "__main__":
    sys.exit(main())
