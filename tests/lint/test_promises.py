"""promises.py finds each way in which a test behind a promise can leave CI."""
import pytest

from promises import GUARANTEE_TABLE, TABLE, findings

MARK = "pytest.mark." + "tier_all"  # written in parts, or CMake would split this file
IN_CI = {"process/loss", "process/theft", "unit/keys"}
FILES = {
    "docs/guarantees.md": "# Guarantees\n\n## Failures\n\n| failure | result |\n|---|---|\n| A node is lost | nothing |\n",
    GUARANTEE_TABLE: "A node\tprocess/loss\n",
    "docs/security.md": "# Security\n\n## Attackers\n\n| who | gets |\n|---|---|\n| takes a disk | names |\n\n## Keys\n\n| key | how |\n",
    TABLE: "# A comment.\ntakes a disk\tprocess/theft::test_disk\nKeys\tunit/keys\n",
    "tests/process/test_loss.py": "def test_node(): pass\n",
    "tests/process/test_theft.py": f"def test_disk(): pass\n@{MARK}\ndef test_tool(): pass\n",
}


def check(root, changes=(), in_ci=IN_CI):
    for name, text in (FILES | dict(changes)).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return list(findings(root, in_ci))


def test_a_case_that_no_page_relies_on_may_be_outside_ci(tmp_path):
    assert check(tmp_path) == []


@pytest.mark.parametrize("test", sorted(IN_CI))
def test_a_file_leaves_ci(tmp_path, test):
    [finding] = check(tmp_path, in_ci=IN_CI - {test})
    assert finding.endswith(f"CI runs no test {test}")


@pytest.mark.parametrize("name, text, words", [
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
