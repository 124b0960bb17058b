#!/usr/bin/python3
"""Writes when secrets expire, as metrics for the textfile collector of Prometheus's node exporter.

The tag `expires` of a secret holds a day such as 2040-01-31, which means 00:00 UTC, or a time such as 2040-01-31T12:00:00+02:00.
The secrets come from `redoubt secret list`, which finds the endpoint and the credentials, and reads all pages. The only
permission that it needs is secretsmanager:ListSecrets. Use one FILE for each account, and for each region with secrets of its own.

The exit status is 1 if FILE could not be replaced. A tag that is no date is reported, but does not change the exit status.
"""
import argparse
import datetime
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

TAG = "expires"
FORMATS = ("%Y-%m-%d", "%Y-%m-%dT%H:%M:%S%z")
TIMEOUT_SECONDS = 600


def list_tags(options: list[str]) -> dict[str, str]:
    """Returns the tag's value by the name of each secret that has the tag."""
    listed = subprocess.run(["redoubt", "secret", "list", "--json", *options], stdout=subprocess.PIPE, check=True, timeout=TIMEOUT_SECONDS)
    return {secret["Name"]: tag.get("Value", "")
            for secret in json.loads(listed.stdout)["SecretList"] for tag in secret.get("Tags", []) if tag["Key"] == TAG}


def parse_time(text: str) -> int | None:
    for form in FORMATS:
        try:
            parsed = datetime.datetime.strptime(text, form)
        except ValueError:
            continue
        return int(parsed.replace(tzinfo=parsed.tzinfo or datetime.timezone.utc).timestamp())
    return None


def labels(**values: str) -> str:
    escapes = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})
    return "{" + ",".join(f'{name}="{value.translate(escapes)}"' for name, value in values.items()) + "}"


def gauge(name: str, meaning: str, samples: dict[str, int]) -> str:
    return f"# HELP {name} {meaning}\n# TYPE {name} gauge\n" + "".join(f"{name}{series} {value}\n" for series, value in samples.items())


def render(tags: dict[str, str], file: str) -> str:
    """Every series has the label `file`, because the node exporter refuses a series that is in two files."""
    times, invalid = {}, {}
    for name, text in sorted(tags.items()):
        series = labels(file=file, secret=name)
        if (expiry := parse_time(text)) is not None:
            times[series] = expiry
        else:
            invalid[series] = 1
            print(f"The tag {TAG} of {name} is {text!r}, which is no date. Write 2040-01-31 or 2040-01-31T12:00:00Z.", file=sys.stderr)
    return (gauge("secret_expiry_timestamp_seconds", "When the secret expires.", times)
            + gauge("secret_expiry_invalid", "1 for a secret whose tag is no date.", invalid)
            + gauge("secret_expiry_last_success_timestamp_seconds", "When this file was written.", {labels(file=file): int(time.time())}))


def replace_file(path: pathlib.Path, text: str) -> None:
    """Renames a complete file into place, so that a scrape never sees a part of it."""
    descriptor, temporary = tempfile.mkstemp(dir=path.parent, prefix=".expiry-", suffix=".tmp")
    try:
        with open(descriptor, "w", encoding="utf-8", errors="replace") as file:
            file.write(text)
            file.flush()
            os.fchmod(descriptor, 0o644)  # The node exporter runs as another user.
            os.fsync(descriptor)
        os.replace(temporary, path)
    except BaseException:
        os.unlink(temporary)
        raise


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", metavar="FILE", type=pathlib.Path, help="a .prom file in the folder of the textfile collector")
    parser.add_argument("options", nargs=argparse.REMAINDER, help="arguments for `redoubt secret list`, such as a prefix or --profile NAME")
    arguments = parser.parse_args()
    if arguments.file.suffix != ".prom":
        parser.error("FILE must end in .prom, because the node exporter reads no other files")
    try:
        replace_file(arguments.file, render(list_tags(arguments.options), arguments.file.name))
    except (OSError, ValueError, subprocess.SubprocessError) as error:
        # The former file stays: its dates still raise alerts, and its age raises SecretExpiryUnchecked.
        print(f"{arguments.file} was not replaced: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
