"""Reads tests/parts.toml, which divides the tests into the gate and the parts."""
import dataclasses
import fnmatch
import pathlib
import tomllib
from collections.abc import Iterable

from build import BuildError

PATH = "tests/parts.toml"
GATE = ("quick", "gate")  # the gate consists of these two parts
TURNS = 3


@dataclasses.dataclass(frozen=True)
class Part:
    """The head of tests/parts.toml describes the members."""

    name: str
    tests: str
    owns: str = ""
    turn: int = 0
    tier: str = "full"
    repeats: bool = False

    def patterns(self) -> list[tuple[str, str]]:
        """Returns pairs of a build and a pattern for names of tests."""
        return [(build or "release", pattern) for build, _, pattern in (word.rpartition(":") for word in self.tests.split())]

    def builds(self) -> list[str]:
        return list(dict.fromkeys(build for build, _ in self.patterns()))

    def matches(self, build: str, test: str) -> bool:
        return any(build == its_build and matches(test, pattern) for its_build, pattern in self.patterns())

    def owned(self, paths: Iterable[str]) -> set[str]:
        return {path for path in paths if self.name in GATE or any(fnmatch.fnmatchcase(path, f"{prefix}*") for prefix in self.owns.split())}

    def is_in_ci(self) -> bool:
        return self.tier != "all"


def matches(test: str, pattern: str) -> bool:
    """The name of a pytest file also stands for its marked cases, such as NAME.slow."""
    return fnmatch.fnmatchcase(test, pattern) or fnmatch.fnmatchcase(test.partition(".")[0], pattern)


def read(root: pathlib.Path = pathlib.Path()) -> dict[str, Part]:
    try:
        return {name: Part(name, **members) for name, members in tomllib.loads((root / PATH).read_text()).items()}
    except (OSError, TypeError, tomllib.TOMLDecodeError) as error:
        raise BuildError(f"{PATH} cannot be read: {error}") from error


def part_of(parts: Iterable[Part], build: str, tier: str, test: str) -> Part | None:
    """A test belongs to the first part of its tier that matches it."""
    return next((part for part in parts if part.tier == tier and not part.repeats and part.matches(build, test)), None)
