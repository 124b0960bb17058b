"""docs/reference/faults.md is true: every command of its walk-through is run as it stands there and comes to the output that it shows, and so is every
line of its table and of its timetable."""
import pathlib
import re
import time

import pytest

from cluster import BINARY
from dev import Dev
from page import Shell, blocks, put_aws_cli, shows, steps

REGIONS = ("us-east-1", "eu-west-1")
PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/reference/faults.md").read_text()
SECONDS = 60
LOOKS = ("get-secret-value", "describe-secret")  # asked again until they show what the page says


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    """A folder with a running dev in redoubt-data, and `redoubt` on the path."""
    folder = tmp_path_factory.mktemp("page")
    put_aws_cli(folder)
    (folder / "bin" / "redoubt").symlink_to(BINARY)
    with Dev(regions=REGIONS, folder=folder / "redoubt-data") as dev:
        dev.start()
        shell = Shell(folder)
        yield folder, shell
        shell.close()


def test_the_walk_through(place):
    typed = steps(PAGE)
    assert len(typed) > 20
    for command, expected in typed:
        deadline = time.monotonic() + SECONDS
        output = place[1].run(command)
        while not shows(output, expected) and any(look in command for look in LOOKS) and time.monotonic() < deadline:
            time.sleep(0.1)
            output = place[1].run(command)
        assert shows(output, expected), f"$ {command}\n{output}\n--- the page says\n{expected}"


def test_the_table_of_commands(place):
    commands = [line for block in blocks(PAGE) for line in block if line.startswith("redoubt fault ")]
    assert len(commands) == 8
    for command in commands:
        output = place[1].run(command)
        assert "redoubt: " not in output and "usage" not in output, output
        for verb, undo in (("kill", "start"), ("pause", "resume")):
            if f" {verb} " in command:
                assert "redoubt: " not in place[1].run(command.replace(verb, undo, 1))


def test_the_timetable(place):
    folder, shell = place
    block = next(block for block in blocks(PAGE) if block[0] == "# timetable.txt")
    # Not that many seconds: a hundredth of them.
    (folder / "timetable.txt").write_text(re.sub(r"(?m)^\+(\d+)s", lambda m: f"+{int(m[1]) * 10}ms", "\n".join(block) + "\n"))
    output = shell.run("redoubt fault play timetable.txt")
    assert len(output.splitlines()) == len(block) - 1 and "failed" not in output, output
