"""Runs a program as if on another system: in a root folder of its own, or for another processor under qemu-user. Needs root.

Each function returns the words to put before the program's command line. Mounts and emulators are visible only to that command."""
import contextlib
import pathlib
import platform
import shlex
import socket
import struct
import threading

NATIVE = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
PROCESSORS = {"amd64": "x86_64", "arm64": "aarch64"}


def shell(*commands):
    return ["sh", "-ec", "\n".join(commands), "sh"]


def emulating(architecture):
    """A user namespace has its own table of interpreters since Linux 6.7, so the children of the program are emulated too."""
    if architecture == NATIVE:
        return []
    return ["unshare", "--map-root-user", "--mount",
            *shell("mount -t binfmt_misc none /proc/sys/fs/binfmt_misc",
                   f"cat /usr/lib/binfmt.d/qemu-{PROCESSORS[architecture]}.conf >/proc/sys/fs/binfmt_misc/register", 'exec "$@"')]


def inside(root, *shared):
    """The program sees `root`, the kernel's /proc and /dev, and the folders `shared` under their usual paths."""
    mounts = []
    for folder in ("/proc", "/dev", *map(str, shared)):
        pathlib.Path(f"{root}{folder}").mkdir(parents=True, exist_ok=True)
        mounts.append(shlex.join(["mount", "--rbind", folder, f"{root}{folder}"]))
    return ["unshare", "--mount", *shell(*mounts, f'exec chroot {shlex.quote(str(root))} "$@"')]


@contextlib.contextmanager
def name_server(address):
    """Serves DNS at `address`, which is on loopback. Every name has the address 127.0.0.1 and no other record. Yields the list of queries."""
    queries = []

    def serve():
        while True:
            query, client = listener.recvfrom(512)
            if not query:
                return
            question = query[12:query.index(0, 12) + 5]
            queries.append(question)
            wants_address = question[-4:-2] == b"\0\1"
            answer = struct.pack("!HHHIH4B", 0xC00C, 1, 1, 60, 4, 127, 0, 0, 1) if wants_address else b""
            listener.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, wants_address, 0, 0) + question + answer, client)

    with socket.socket(type=socket.SOCK_DGRAM) as listener:
        listener.bind((address, 53))
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        try:
            yield queries
        finally:
            listener.sendto(b"", (address, 53))
            thread.join(10)
