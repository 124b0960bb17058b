"""promises.py finds each way in which a test behind a promise can leave CI or the gate, and each gap between the parts."""
import pytest

from promises import GUARANTEE_TABLE, TABLE, findings

MARK = "pytest.mark." + "tier_all"  # written in parts, or CMake would split this file
TESTS = {"process/loss": "full", "process/loss.slow": "full", "process/theft": "full", "unit/keys": "quick", "process/access": "full",
         "process/golden": "quick", "process/readme": "quick"}
PARTS = """[quick]
tier = "quick"
tests = "*"
[gate]
tests = "process/loss process/access"
[security]
turn = 1
owns = "crypto/"
tests = "process/theft"
[rest]
tier = "all"
tests = "*"
"""
FILES = {
    "tests/parts.toml": PARTS,
    "docs/guarantees.md": "# Guarantees\n\n## Failures\n\n| failure | result |\n|---|---|\n| A node is lost | nothing |\n",
    GUARANTEE_TABLE: "A node\tprocess/loss\n",
    "docs/security.md": "# Security\n\n## Attackers\n\n| who | gets |\n|---|---|\n| has a valid key | its rights |\n"
                        "| takes a disk | names |\n\n## Keys\n\n| key | how |\n",
    TABLE: "# A comment.\nhas a valid key\tprocess/access\ntakes a disk\tprocess/theft::test_disk\nKeys\tunit/keys\n",
    "tests/process/test_loss.py": "def test_node(): pass\n",
    "tests/process/test_theft.py": f"def test_disk(): pass\n@{MARK}\ndef test_tool(): pass\n",
}


def check(root, changes=(), tiers=(), paths=("crypto/keys.c", "docs/keys.md")):
    for name, text in (FILES | dict(changes)).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return list(findings(root, [("release", tier, name) for name, tier in (TESTS | dict(tiers)).items()], list(paths)))


def test_a_case_that_no_page_relies_on_may_be_outside_ci(tmp_path):
    assert check(tmp_path) == []


@pytest.mark.parametrize("test", ["process/loss", "process/theft", "unit/keys"])
def test_a_file_leaves_ci(tmp_path, test):
    [finding] = check(tmp_path, tiers={test: "all"})
    assert finding.endswith(f"CI runs no test {test}")


@pytest.mark.parametrize("test", ["process/loss", "process/loss.slow", "process/access", "process/golden", "process/readme"])
def test_a_test_leaves_the_gate(tmp_path, test):
    moved = PARTS.replace("[gate]", f'[other]\nturn = 2\ntests = "{test}"\n[gate]')
    [finding] = check(tmp_path, {"tests/parts.toml": moved}, {test: "full"})
    assert finding.endswith(f"{'guarantee ' + repr('A node') if 'loss' in test else test} must be in the gate")


def test_the_simulated_run_of_a_guarantee_is_enough_for_the_gate(tmp_path):
    moved = PARTS.replace("process/loss ", "process/loss.simulated ").replace("process/theft", "process/theft process/loss")
    assert check(tmp_path, {"tests/parts.toml": moved}, {"process/loss.simulated": "full"}) == []


def test_a_new_test_and_a_new_folder_need_a_part(tmp_path):
    [test, folder] = check(tmp_path, tiers={"process/new": "full"}, paths=["crypto/keys.c", "new/code.c"])
    assert "no part of the tier full has release:process/new" in test and "no part owns new/code.c" in folder


@pytest.mark.parametrize("name, text, words", [
    ("tests/parts.toml", PARTS.replace("turn = 1\n", ""), "security needs a turn"),
    ("tests/parts.toml", PARTS.replace("turn = 1", "turn = 4"), "security needs a turn"),
    ("tests/parts.toml", PARTS.replace("process/theft", "process/theft process/renamed"), "names process/renamed, which matches no test"),
    ("tests/parts.toml", PARTS.replace("crypto/", "crypto/ moved/"), "owns moved/, which matches no file"),
    ("tests/process/test_loss.py", f"@{MARK}\ndef test_node(): pass\n", "has cases outside CI"),
    ("tests/process/test_theft.py", f"@{MARK}\ndef test_disk(): pass\n", "is marked"),
    ("tests/process/test_theft.py", f"pytestmark = {MARK}\ndef test_disk(): pass\n", "is marked"),
    ("tests/process/test_theft.py", "def test_renamed(): pass\n", "there is no test"),
    ("docs/guarantees.md", FILES["docs/guarantees.md"] + "| A site is lost | nothing |\n", "no test is listed for 'A site is lost'"),
    ("docs/guarantees.md", FILES["docs/guarantees.md"] + "\n## Reads\n\nThey are current.\n", "no test is listed for 'Reads'"),
    ("docs/security.md", FILES["docs/security.md"].replace("names |\n", "names |\n| listens | sizes |\n"), "no test is listed for 'listens'"),
    ("docs/security.md", FILES["docs/security.md"].partition("\n## Keys")[0], "has no 'Keys'"),
])
def test_a_change_is_found(tmp_path, name, text, words):
    [finding] = check(tmp_path, {name: text})
    assert words in finding
