"""README.md and docs/try.md, its longer tour, are true: their commands are typed as they stand there, and come to the output that they show."""
import contextlib
import pathlib
import re
import time

import pytest

from cluster import BINARY, REGIONS
from dev import Dev
from page import Shell, put_aws_cli, shows, steps, without

ROOT = pathlib.Path(__file__).resolve().parents[2]
WHOLE = (ROOT / "README.md").read_text()
README = WHOLE.split("\n## Try it\n")[1].split("\n## ")[0]
ONE_NODE, THREE_NODES = (ROOT / "docs" / "try.md").read_text().split("`cluster/up --nodes 3`")
SECONDS = 60
LOOKS = ("get-secret-value", "switchover", "redoubt status")  # repeated until they show what the page says
# What is another one each time, once blanks are single ones.
CHANGES = (r"(?<=app/db-)\w{6}", r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", r"(?<=http://127.0.0.1:)\d+", r"(?<=running )\d+",
           r"\b(leader|follower)\b")


@contextlib.contextmanager
def clone(folder, nodes=1, aws=None):
    """Yields a shell in a clone in which `cluster/up` runs."""
    (folder / "build").mkdir()
    (folder / "build" / "redoubt").symlink_to(BINARY)
    put_aws_cli(folder, aws)
    with Dev(nodes=nodes, regions=REGIONS, folder=folder / "redoubt-data") as dev, contextlib.closing(Shell(folder)) as shell:
        dev.start()
        yield shell


def plain(text):
    """However its lines are broken, without what changes."""
    return without(" ".join(text.split()), CHANGES)


def is_true(shell, command, expected):
    """(whether it came to what the page shows, or where that is nothing, went well; what it printed)"""
    output, _, status = f"\n{shell.run(command + chr(10) + 'echo $?')}".rpartition("\n")
    return shows(plain(output), plain(expected)) if expected else status == "0", output


def follow(shell, typed):
    for command, expected in typed:
        deadline = time.monotonic() + SECONDS
        came_true, output = is_true(shell, command, expected)
        while not came_true and any(look in command for look in LOOKS) and time.monotonic() < deadline:
            time.sleep(0.1)
            came_true, output = is_true(shell, command, expected)
        assert came_true, f"$ {command}\n{output}\n--- the page says\n{expected}"


@pytest.mark.parametrize("aws", ["/usr/bin/aws", pytest.param(None, marks=pytest.mark.tier_full)], ids=["debian", "current"])
def test_readme(tmp_path, aws):
    typed = steps(README)
    assert len(typed) > 2
    with clone(tmp_path, aws=aws) as shell:
        follow(shell, typed)


@pytest.mark.tier_full
def test_regions_and_users(tmp_path):
    """The page goes on from the README's example, in the same deployment and the same shell."""
    typed = steps(README) + steps(ONE_NODE)
    assert len(typed) > 20
    with clone(tmp_path) as shell:
        follow(shell, typed)


@pytest.mark.tier_full
def test_nodes_and_links(tmp_path):
    typed = steps(THREE_NODES)
    assert len(typed) == 6
    with clone(tmp_path, nodes=3) as shell:
        follow(shell, typed)


def test_the_ways_to_install_are_those_of_their_pages():
    """Other tests type these pages. install.md leads to production.md."""
    rows = re.findall(r"(?m)^\| [^|]+ \| (`.*) \| \[(\S+)\]\S+ \|$", WHOLE)
    assert len(rows) == 3
    for commands, page in rows:
        pages = [page, "docs/production.md"] if page == "docs/install.md" else [page]
        typed = [command for name in pages for command, _ in steps((ROOT / name).read_text())]
        for command in re.findall(r"`([^`]+)`", commands):
            assert any(line.startswith(command) for line in typed), (command, page)
