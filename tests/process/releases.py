"""The former releases. Tests run their programs beside today's, so each is built from the repository's history, once, into the cache."""
import os
import pathlib
import shutil
import sys

from programs import cached, run

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASES = {"0.1.0": "2492df2", "0.2.0": "dc661de1", "0.3.0": "da625082", "0.4.0": "f5f9fba3"}  # the oldest first
PREVIOUS = list(RELEASES)[-1]
UNNUMBERED, OF_LEVEL_12 = "4f649b06", "e472c3b1"  # these commits follow 0.3.0, and count as released too


def release_binary(version: str) -> str:
    """Returns the path of the release's program. REDOUBT_FORMER_BINARY replaces the previous release, for example with a build of main."""
    if version == PREVIOUS and "REDOUBT_FORMER_BINARY" in os.environ:
        return os.environ["REDOUBT_FORMER_BINARY"]
    commit = version if version in (UNNUMBERED, OF_LEVEL_12) else RELEASES[version]

    def build(folder: pathlib.Path) -> None:
        source = folder / "source"
        source.mkdir(parents=True)
        run("git", "archive", "--output", folder / "source.tar", commit, cwd=ROOT)
        run("tar", "-xf", folder / "source.tar", cwd=source)
        (folder / "source.tar").unlink()
        # The build is faster without the optimizer. Warnings are off, because 0.1.0 then has some and treats them as errors.
        run("cmake", "-G", "Ninja", "-B", "build", "-DBUILD_TESTING=OFF", "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_C_FLAGS=-w", cwd=source)
        run("cmake", "--build", "build", "-j", str(os.cpu_count()), "--target", "redoubt", cwd=source)
        (source / "build" / "redoubt").rename(folder / "redoubt")
        shutil.rmtree(source)
    return str(cached(f"redoubt-{commit}", "redoubt", build))


if __name__ == "__main__":  # tests/run builds the releases before it starts the tests that need them
    print(release_binary(sys.argv[1]))
