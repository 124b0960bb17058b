#!/usr/bin/python3
"""Every word that the program or the console inserts into a printed command goes through the quoting function.

In C, the argument of a %s inside a command is a macro of base/shell.h or a literal, and a placeholder of cli_sentence has the form {$name}.
The commands of cures and of advice need neither, because shell_format quotes them. In the console, a template that holds a command has the
tag `shell`, and JSX inserts nothing into a command."""
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = "redoubt|aws|sudo|systemctl|journalctl|kubectl|helm|vault|sops|curl|openssl|ssh|scp|chmod|chown|mkdir|rm|mv|cp|export"
# A command is a program's name after an introduction, and ends with its clause.
# Options that continue a command, or that the reader shall add, count too.
COMMAND = re.compile(rf"(?:^ *|\\n *|`|\(|: +|\b[Rr]un |\b[Tt]ype )(?:{PROGRAMS}) (?:(?!`|\\n|[.,;](?: |$)).)*"
                     r"|(?:^|%s|\b(?:[Aa]dd|[Uu]se|[Gg]ive|with|or):?)(?: --[a-z][\w-]*(?:[ =](?!--)[^ `\\]+)?)+")
COMMENT_OR_CHARACTER = r"/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])*'"
STRING = r'"(?:\\.|[^"\\\n])*"'
# Adjacent literals form one string, also with a macro between them.
STRINGS = re.compile(rf"{COMMENT_OR_CHARACTER}|({STRING}(?:[\s\\]*(?:{STRING}|[A-Z]\w*\b(?!\()))*)", re.S)
CONVERSION = re.compile(r"%(?:%|[-0]*(\*|\d*)(?:\.(\*|\d+))?[lzj]*([a-zA-Z]))")
WORD = rf"(?:SHELL\w*\(.*\)|[A-Z_]+|{STRING}(?: {STRING})*)"
# The `words` of a command's row are the program's own.
SAFE_ARGUMENT = re.compile(rf"{WORD}|.*\? {WORD} : {WORD}|.*(?:command->words|family->word)")
# These functions and macros pass their command to shell_format.
QUOTED_BY_CALLEE = re.compile(r"\b(?:RUN|LOOK|err_advise|advice_set)\([^;]*$")


def arguments_after(source: str, start: int) -> list[str]:
    """Returns the remaining arguments of the call in which `start` lies."""
    found, depth, begin = [], 0, start
    for token in re.compile(rf"{COMMENT_OR_CHARACTER}|{STRING}|[][(){{}},;]", re.S).finditer(source, start):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth < 0 or (depth == 0 and token[0] in ",;"):
            found.append(" ".join(source[begin:token.start()].split()))
            begin = token.end()
            if token[0] != ",":
                break
    return found[1:]


def faults_in_c(source: str) -> Iterator[tuple[int, str]]:
    for match in STRINGS.finditer(source):
        if not match[1] or QUOTED_BY_CALLEE.search(source, max(0, match.start() - 400), match.start()):
            continue
        text = "".join(piece[1:-1] if piece[0] == '"' else "u" for piece in re.findall(rf"{STRING}|\w+", match[1]))
        commands = [command.span() for command in COMMAND.finditer(text)]
        if not commands:
            continue
        arguments = iter(arguments_after(source, match.end()))
        for conversion in CONVERSION.finditer(text):
            used = [next(arguments, "") for part in conversion.groups() if part == "*" or (part or "").isalpha()]
            is_text = conversion[3] == "s" and any(begin <= conversion.start() < end for begin, end in commands)
            if is_text and (conversion[2] or not SAFE_ARGUMENT.fullmatch(used[-1])):
                yield match.start(), f"{conversion[0]} inserts {used[-1] or 'its argument'} into a command. Use %s with SHELL()"
        for begin, end in commands:
            for placeholder in re.findall(r"\{\w[\w.]*\}", text[begin:end]):
                yield match.start(), f"{placeholder} is inserted into a command. Write {{${placeholder[1:]}"


def faults_in_console(source: str) -> Iterator[tuple[int, str]]:
    source = re.sub(r"/\*.*?\*/|(?<!:)//[^\n]*", lambda comment: " " * len(comment[0]), source, flags=re.S)
    for match in re.finditer(rf"(?<!shell)`(?:{PROGRAMS}) [^`]*\$\{{", source):
        yield match.start(), "this template inserts text into a command. Give it the tag shell"
    for match in re.finditer(rf"""(?:>\s*(?:{PROGRAMS}) [^<{{]*\{{|"(?:{PROGRAMS}) [^"\n]*" \+)""", source):
        yield match.start(), "this inserts text into a command. Use a template with the tag shell"


def main() -> int:
    listed = subprocess.run(["git", "ls-files", "*.c", "*.h", "*.def", "console/src/*.ts", "console/src/*.tsx", ":!tests", ":!bench"],
                            cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    faults = []
    for path in listed:
        source = (ROOT / path).read_text()
        found = faults_in_console(source) if path.startswith("console/") else faults_in_c(source)
        faults += [f"{path}:{source.count(chr(10), 0, position) + 1}: {fault}" for position, fault in found]
    for fault in faults:
        print(fault, file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
