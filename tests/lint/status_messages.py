#!/usr/bin/python3
"""The table of StatusMessages in docs/reference/troubleshooting.md has exactly those that the program can say."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORDS = {"{name}": "N", "{region}": "R", "{key}": "K"}


def said():
    table = (ROOT / "state" / "commands" / "link_message.def").read_text()
    texts = re.findall(r'^M\(\w+, "(.*)"\)$', table, re.M)
    texts += re.findall(r'^#define LINK_MESSAGE_IN_SYNC "(.*)"$', (ROOT / "state" / "commands" / "link_message.h").read_text(), re.M)
    assert len(texts) == len(re.findall(r"^M\(", table, re.M)) + 1, "the table cannot be read"
    for word, letter in WORDS.items():
        texts = [text.replace(word, letter) for text in texts]
    return set(texts)


def documented():
    page = (ROOT / "docs/reference/troubleshooting.md").read_text()
    rows = page.partition("| StatusMessage |")[2].partition("\n\n")[0].splitlines()[2:]
    return {re.match(r"\| `(.*?)` \| .+ \| .+ \|$", row)[1] for row in rows}


def main():
    there, here = said(), documented()
    for text in sorted(there - here):
        print(f"missing in docs/reference/troubleshooting.md: {text}", file=sys.stderr)
    for text in sorted(here - there):
        print(f"in docs/reference/troubleshooting.md, but never said: {text}", file=sys.stderr)
    return 0 if there == here else 1


if __name__ == "__main__":
    sys.exit(main())
