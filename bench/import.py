#!/usr/bin/python3
"""How long `redoubt import aws` takes for many secrets of a service without limits, and whether its memory grows with them. The service is a region
of Redoubt on this machine. Beside it a script with boto3 copies a part of them, 16 at a time, as people do without the command.

    bench/import.py [SECRETS, default 10000, of 1 KiB]     after scripts/build redoubt load

Both regions, the command and the script share the machine's cores. Memory is the most that a process had resident. Everything lies in a temporary
folder and is removed."""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "process"))
from cluster import BINARY, Cluster  # noqa: E402

THERE, HERE = "us-east-1", "us-west-2"
VALUE_BYTES, AT_A_TIME, BY_HAND = 1024, 16, 500


def most_memory(pid: int) -> int:
    """MiB."""
    for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
        if line.startswith("VmHWM:"):
            return int(line.split()[1]) // 1024
    return 0


def processor_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def fill(there: Cluster, folder: str, n_secrets: int) -> None:
    env = {**os.environ, "AWS_ACCESS_KEY_ID": there.access_key, "AWS_SECRET_ACCESS_KEY": there.secret_key, "AWS_DEFAULT_REGION": THERE}
    subprocess.run([ROOT / "build" / "bench" / "load", "127.0.0.1", str(there.port), "prepare", "32", "0", str(n_secrets), str(VALUE_BYTES), folder],
                   env=env, check=True, stdout=subprocess.DEVNULL)


def measure(there: Cluster, folder: str, n_secrets: int) -> None:
    """Into an empty region."""
    with Cluster(regions=[HERE]) as here:
        here.start()
        credentials = here.data / "aws"
        credentials.write_text(f"[default]\naws_access_key_id = {there.access_key}\naws_secret_access_key = {there.secret_key}\n", encoding="ascii")
        env = {**os.environ, "AWS_SHARED_CREDENTIALS_FILE": str(credentials), "AWS_CONFIG_FILE": os.devnull}
        source, node = there.processes[THERE].pid, here.processes[HERE].pid
        options = ["--from", there.endpoint(THERE), "--region", THERE, "--config", str(here.config(HERE))]
        began, memory, worked = time.monotonic(), 0, 0.0
        before = [processor_seconds(pid) for pid in (source, node)]
        with subprocess.Popen([BINARY, "import", "aws", f"{folder}/*", *options], env=env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as command:
            while command.poll() is None:
                memory, worked = max(memory, most_memory(command.pid)), max(worked, processor_seconds(command.pid))
                time.sleep(0.01)
            seconds = time.monotonic() - began
            printed = command.stdout.read() if command.stdout else ""
        assert f"{n_secrets} imported" in printed, printed
        spent = [processor_seconds(pid) - was for pid, was in zip((source, node), before)]
        print(f"redoubt import   {n_secrets:6} secrets in {seconds:5.1f} s, {n_secrets / seconds:5.0f} a second\n"
              f"                 command: processor {worked:.1f} s, memory {memory} MiB; node: {spent[1]:.1f} s, {most_memory(node)} MiB; "
              f"source: {spent[0]:.1f} s", flush=True)


def copy_by_hand(there: Cluster, n_secrets: int) -> None:
    with Cluster(regions=[HERE]) as here:
        here.start()
        source: Any = there.client(THERE, max_pool_connections=AT_A_TIME)
        target: Any = here.client(HERE, max_pool_connections=AT_A_TIME)

        def copy(listed: "dict[str, str]") -> None:
            value = source.get_secret_value(SecretId=listed["ARN"])
            target.create_secret(Name=listed["Name"], SecretString=value["SecretString"], ClientRequestToken=value["VersionId"])

        pages = source.get_paginator("list_secrets").paginate(PaginationConfig={"MaxItems": n_secrets})
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as threads:
            list(threads.map(copy, (listed for page in pages for listed in page["SecretList"])))
        seconds = time.monotonic() - began
        print(f"a boto3 script   {n_secrets:6} secrets in {seconds:5.1f} s, {n_secrets / seconds:5.0f} a second; current values alone", flush=True)


def main() -> None:
    n_secrets = int(sys.argv[1]) if len(sys.argv) > 1 else 10000
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f} before anything began, {time.strftime('%F')}")
    with Cluster(regions=[THERE]) as there:
        there.start()
        for folder, part in (("few", n_secrets // 10), ("many", n_secrets)):
            fill(there, folder, part)
            measure(there, folder, part)
        copy_by_hand(there, min(BY_HAND, n_secrets))


if __name__ == "__main__":
    main()
