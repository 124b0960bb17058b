"""A real load balancer for tests."""
import contextlib
import os
import pathlib
import socket
import subprocess
from collections.abc import Iterable, Iterator

from cluster import eventually
from machine import lacks

NGINX = "/usr/sbin/nginx"


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def round_robin(folder: pathlib.Path, port: int, addresses: Iterable[str]) -> Iterator[None]:
    """Runs an nginx on loopback that takes the addresses in turn, and names the one that answered in the header x-upstream."""
    if not os.path.exists(NGINX):
        lacks("nginx")
    folder.mkdir(exist_ok=True)
    (folder / "nginx.conf").write_text(f"""
        master_process off; daemon off; pid {folder}/pid; error_log {folder}/log;
        events {{ }}
        http {{
            access_log off;
            {" ".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
            upstream nodes {{ {" ".join(f"server {address} fail_timeout=1s;" for address in addresses)} }}
            server {{
                listen 127.0.0.1:{port};
                location / {{
                    proxy_pass http://nodes; proxy_http_version 1.1; proxy_set_header Host $http_host;
                    add_header x-upstream $upstream_addr always;
                }}
            }}
        }}""")
    process = subprocess.Popen([NGINX, "-e", folder / "log", "-p", folder, "-c", folder / "nginx.conf"])
    try:
        eventually(lambda: listens(port), what="nginx listens")
        yield
    finally:
        process.kill()
        process.wait()
