#!/usr/bin/python3
"""The generated pages of docs/ are what the program prints.

usage: generated_pages.py REDOUBT
"""
import pathlib
import subprocess
import sys

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PAGES = (  # the page, the command that prints it, and whether that is the whole page or its end
    ("operations.md", "operations --markdown", True),
    ("administration.md", "operations --administration", False),
    ("metrics.md", "metrics --markdown", True),
    ("configuration.md", "config reference", True),
    ("commands.md", "manual --markdown", True),
)


def main() -> int:
    status = 0
    for page, command, is_whole in PAGES:
        printed = subprocess.run([sys.argv[1], *command.split()], check=True, stdout=subprocess.PIPE).stdout
        text = (DOCS / page).read_bytes()
        if (text != printed) if is_whole else not text.endswith(b"\n" + printed):
            print(f"docs/{page} is not current: redoubt {command}", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
