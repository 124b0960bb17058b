#!/usr/bin/python3
"""Refuses comments whose first word shows that the subject is missing, such as "Of the leader." or "What was sent."

All comments are checked in files that were added after linters.BEGAN, except in tests. In other files, a comment is checked unless some file
had it at RULE_BEGAN. Line breaks and paths are ignored in that comparison, so a comment that was only moved or reflowed is still old.
"""
import re
import subprocess
import sys
from collections.abc import Iterator

from linters import ROOT, files_since, git, new_files

RULE_BEGAN = "5ef6b52f"
OPENING = re.compile(r"(of|what|who|those|that|likewise|as|where|the same)(?![\w-])", re.I)
ADVICE = "write a sentence that begins with its subject"

# String literals are matched too, so that a comment marker inside a literal is skipped. Consecutive line comments form one comment.
LITERAL = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
SLASHES = re.compile(rf"(?P<comment>/\*.*?\*/|//[^\n]*(?:\n[ \t]*//[^\n]*)*)|{LITERAL}|`[^`]*`", re.S)
HASHES = re.compile(rf'''(?P<comment>^[ \t]*r?""".*?"""|(?<!\S)#(?!!)[^\n]*(?:\n[ \t]*#[^\n]*)*)|""".*?"""|{LITERAL}''', re.S | re.M)
SYNTAXES = {SLASHES: r".*\.(c|h|def|proto|ts|tsx|mjs|css|tpl)", HASHES: r".*\.(py|sh|cmake|ya?ml|conf|service)|(.*/)?(CMakeLists\.txt|[^./]+)"}
DATA = ("tests/fuzz/corpus/", "tests/golden/")


def syntax_of(path: str) -> re.Pattern[str] | None:
    return None if path.startswith(DATA) else next((syntax for syntax, paths in SYNTAXES.items() if re.fullmatch(paths, path)), None)


def refused_comments(path: str, text: str) -> Iterator[tuple[int, str, str]]:
    """Yields the line, the opening and the words of each comment that opens with a refused word. The words leave out paths."""
    syntax = syntax_of(path)
    for match in syntax.finditer(text) if syntax else ():
        body = re.sub(r'^\s*r"""', "", match["comment"] or "").lstrip('/*#"-= \t\n')
        if opening := OPENING.match(body):
            words = re.findall(r"\w+", re.sub(r"[\w./-]*\w/[\w./-]*|[\w-]+\.(?:[ch]|def|md|py)\b", "", body))
            yield text.count("\n", 0, match.start()) + 1, opening[0], " ".join(words)


def findings(texts: dict[str, str], old_texts: dict[str, str], new_paths: set[str]) -> list[str]:
    """`texts` and `old_texts` map paths to contents, today and at RULE_BEGAN. `new_paths` were added after BEGAN."""
    old = {words for path, text in old_texts.items() for _, _, words in refused_comments(path, text)}
    return [f'{path}:{line}: a comment must not open with "{opening}": {ADVICE}'
            for path, text in sorted(texts.items()) for line, opening, words in refused_comments(path, text)
            if words not in old or (path in new_paths and not path.startswith("tests/"))]


def texts_at(commit: str, paths: list[str]) -> dict[str, str]:
    names = "".join(f"{commit}:{path}\n" for path in paths)
    output = subprocess.run(["git", "cat-file", "--batch"], cwd=ROOT, input=names.encode(), stdout=subprocess.PIPE, check=True).stdout
    texts, end = {}, -1
    for path in paths:  # each object is "ID blob SIZE\n", its content, and "\n"
        start = output.index(b"\n", end + 1) + 1
        end = start + int(output[end + 1:start].split()[2])
        texts[path] = output[start:end].decode(errors="replace")
    return texts


def main() -> int:
    """Arguments limit the report to the paths that begin with one of them."""
    new_paths = new_files()
    paths = [path for path in new_paths | files_since(RULE_BEGAN, "AMR") if syntax_of(path) and path.startswith(tuple(sys.argv[1:]) or "")]
    former_paths = [path for path in git("ls-tree", "-r", "--name-only", RULE_BEGAN) if syntax_of(path)]
    found = findings({path: (ROOT / path).read_text(errors="replace") for path in paths}, texts_at(RULE_BEGAN, former_paths), new_paths)
    print("".join(f"{line}\n" for line in found) + f"{len(found)} findings in {len(paths)} files")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
