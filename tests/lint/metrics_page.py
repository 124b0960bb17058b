#!/usr/bin/python3
"""Every metric of docs/metrics.md is counted or set somewhere."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def idle():
    """Metrics that no source names."""
    table = (ROOT / "base" / "metrics.def").read_text()
    sources = "".join(path.read_text() for folder in ("storage", "net", "state", "cluster", "replication", "rotation", "backup", "audit", "api", "jobs", "transfer", "server") for path in (ROOT / folder).rglob("*.c"))
    used = set(re.findall(r"\bMETRIC_(\w+)", sources))
    return [symbol for symbol in re.findall(r"^X\(\w+, (\w+),", table, re.M) if symbol not in used]


def main():
    if idle():
        print(f"never counted: {', '.join(idle())}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
