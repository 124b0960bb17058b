"""The lint of comments finds the refused openings in each syntax, and tells old comments from added ones."""
import pytest

from comments import findings
from linters import follow


def lines(path, text, old_texts=None, is_new=False):
    return [int(finding.split(":")[1]) for finding in findings({path: text}, old_texts or {}, {path} if is_new else set())]


@pytest.mark.parametrize("opening", ("Of", "What", "Who", "Those", "That", "Likewise", "As", "Where", "The same", "of"))
def test_a_finding_names_file_line_and_rule(opening):
    assert findings({"a.c": f"int a;\nint b; /* {opening}, it says. */\n"}, {}, set()) == [
        f'a.c:2: a comment must not open with "{opening}": write a sentence that begins with its subject']


@pytest.mark.parametrize("path, text, expected", [
    ("a.c", '/* Offsets count bytes.\n * What follows is a second sentence. */\nchar *s = "/* Of a literal */";\n/* Whoever */ /* as_text */', []),
    ("a.h", "char c = '\"'; /* --- what is asked --- */\n/*\n * Who asks. */\n", [1, 2]),
    ("a.def", "X(a) /* Of a row. */\n", [1]),
    ("a.tsx", "// The first line,\n// as the second.\nconst a = `\n// Of a literal`;\n// Where it is.\n", [5]),
    ("a.py", '"""What it is."""\na = """Of a literal\n# Of its second line"""\nb = "#"  # That one\ndef f():\n    """Those."""\n', [1, 4, 6]),
    ("scripts/a", "#!/bin/sh\n# As root.\n", [2]),
    ("a.md", "# What it is\n", []),
    ("tests/fuzz/corpus/a", "# What it is\n", [])])
def test_syntaxes(path, text, expected):
    assert lines(path, text) == expected


def test_only_added_comments_count_in_old_files_and_tests():
    old = {"cluster/state/a.c": "/* Of the leader, see cluster/state/fsm.h for more. */"}
    moved = "/* Of the leader, see\n * state/fsm.h for more. */\n"
    assert lines("state/a.c", moved + "/* Of a follower, see state/fsm.h for more. */", old) == [3]
    assert lines("tests/a.c", moved, old, is_new=True) == []
    assert lines("state/a.c", moved, old, is_new=True) == [1]


def test_an_old_file_stays_old_through_its_moves():
    changes = ["R100\ta.c\tone/a.c", "D\tb.c", "R090\tnew.c\tone/new.c", "R055\tone/a.c\ttwo/a.c"]
    assert follow({"a.c", "b.c", "c.c"}, changes) == {"two/a.c", "c.c"}
