"""Real load balancers for tests."""
import contextlib
import os
import pathlib
import socket
import subprocess
from collections.abc import Iterable, Iterator

from cluster import eventually
from databases import free_port
from machine import lacks

NGINX, HAPROXY = "/usr/sbin/nginx", "/usr/sbin/haproxy"
SHIPPED = pathlib.Path(__file__).resolve().parents[2] / "packaging" / "balancers"


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def running(port: int, *command: object) -> Iterator[None]:
    if not os.path.exists(str(command[0])):
        lacks(str(command[0]))
    with subprocess.Popen([str(word) for word in command]) as process:
        try:
            eventually(lambda: listens(port), what=f"{command[0]} listens")
            yield
        finally:
            process.kill()


def nginx(folder: pathlib.Path, port: int, http: str) -> contextlib.AbstractContextManager[None]:
    """Runs an nginx with the contents of its block `http`."""
    folder.mkdir(exist_ok=True)
    (folder / "nginx.conf").write_text(f"""
        master_process off; daemon off; pid {folder}/pid; error_log {folder}/log;
        events {{ }}
        http {{
            access_log off;
            {" ".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
            {http}
        }}""")
    return running(port, NGINX, "-e", folder / "log", "-p", folder, "-c", folder / "nginx.conf")


def round_robin(folder: pathlib.Path, port: int, addresses: Iterable[str]) -> contextlib.AbstractContextManager[None]:
    """Runs an nginx on loopback that takes the addresses in turn, and names the one that answered in the header x-upstream."""
    return nginx(folder, port, f"""
        upstream nodes {{ {" ".join(f"server {address} fail_timeout=1s;" for address in addresses)} }}
        server {{
            listen 127.0.0.1:{port};
            location / {{
                proxy_pass http://nodes; proxy_http_version 1.1; proxy_set_header Host $http_host;
                add_header x-upstream $upstream_addr always;
            }}
        }}""")


def adapted(name: str, addresses: Iterable[str], changes: dict[str, object]) -> str:
    """Returns a file of packaging/balancers with the changes that an operator makes. Each text must occur."""
    text = (SHIPPED / name).read_text()
    nodes = dict(zip(("east.example.com:7400", "west.example.com:7400", "europe.example.com:7400"), addresses, strict=True))
    for old, new in {"secrets.example.com": "localhost", **changes, **nodes}.items():
        assert old in text, old
        text = text.replace(old, str(new))
    return text


def shipped_haproxy(folder: pathlib.Path, port: int, addresses: Iterable[str], dns_port: int) -> contextlib.AbstractContextManager[None]:
    (folder / "haproxy.cfg").write_text(adapted("haproxy.cfg", addresses, {
        "bind :443": f"bind 127.0.0.1:{port}", "parse-resolv-conf": f"nameserver test 127.0.0.1:{dns_port}",
        "log /dev/log local0\n    user haproxy\n    group haproxy": f"log {folder}/no-syslog local0\n    nbthread 1\n    maxconn 400"}))
    return running(port, HAPROXY, "-db", "-q", "-f", folder / "haproxy.cfg")


def shipped_nginx(folder: pathlib.Path, port: int, addresses: Iterable[str], ca: pathlib.Path,
                  pair: tuple[str, str], dns_port: int) -> contextlib.AbstractContextManager[None]:
    local_ports = {f"{before}740{n}{after}": f"{before}{local}{after}" for n, local in ((n, free_port()) for n in "123")
                   for before, after in (("    ", " "), (":", " "), (":", ";"))}
    return nginx(folder / "nginx", port, adapted("nginx.conf", addresses, {
        **local_ports,
        "listen 443": f"listen 127.0.0.1:{port}", "/etc/nginx/redoubt-ca.crt": ca,
        "resolver 10.0.0.2": f"resolver 127.0.0.1:{dns_port}", "/var/log/nginx/": f"{folder}/nginx/",
        "/etc/nginx/redoubt-api.crt": pair[0], "/etc/nginx/redoubt-api.key": pair[1]}))
