"""Once a node has dropped an authority, the connections that its certificates have opened end too (docs/reference/keys.md)."""
import http.client
import shutil
import signal
import ssl
import subprocess

import pytest

from cluster import BINARY, DOOR_OFFSETS, Cluster, eventually
from groups import EAST
from settings import edit

pytestmark = pytest.mark.never_repeated("a check of access")


def redoubt(*words):
    subprocess.run([BINARY, *map(str, words)], check=True, capture_output=True, timeout=60)


def test_open_connections_lose_their_rights_with_their_authority(tmp_path):
    with Cluster([EAST], nodes=3) as cluster:
        old_ca = next(cluster.data.rglob("ca.crt")).read_text()
        redoubt("region", "ca", "--cert", tmp_path / "new.crt", "--key", tmp_path / "new.key")
        new_ca = (tmp_path / "new.crt").read_text()
        for node in cluster.nodes_of():
            (cluster.node_folder(node) / "trusted.crt").write_text(new_ca + old_ca)
            edit(cluster.config(node), peer={"ca": "trusted.crt", "renew": "false"}, node={"log_level": "info"})
        *kept, leaked = cluster.start().nodes_of()
        context = ssl.create_default_context(cadata=old_ca)
        context.check_hostname = False
        context.load_cert_chain(cluster.node_folder(leaked) / "node.crt", cluster.node_folder(leaked) / "node.key")
        connection = http.client.HTTPSConnection("127.0.0.1", cluster.port + DOOR_OFFSETS[1], context=context, timeout=30)
        connection.connect()
        connection.auto_open = 0

        def ping():
            connection.request("POST", "/v1/clock", "", {"Content-Type": "application/json"})
            with connection.getresponse() as answer:
                answer.read()
                return answer.status

        def reload():
            for node in kept:
                before = cluster.tail(node, 10**6).count("server.reloaded")
                cluster.processes[node].send_signal(signal.SIGHUP)
                eventually(lambda: cluster.tail(node, 10**6).count("server.reloaded") > before)

        def is_connected(node):
            return cluster.metric(kept[0], f'redoubt_raft_member_connected{{member="{cluster.node_id(node)}"}}') == 1
        for node in kept:
            folder = tmp_path / node
            folder.mkdir(parents=True)
            redoubt("region", "cert", "--ca-cert", tmp_path / "new.crt", "--ca-key", tmp_path / "new.key", "--region", EAST,
                    "--node", cluster.node_id(node), "--cert", folder / "node.crt", "--key", folder / "node.key")
            shutil.copytree(folder, cluster.node_folder(node), dirs_exist_ok=True)
        reload()
        assert ping() == 200 and eventually(lambda: is_connected(leaked))

        for node in kept:
            (cluster.node_folder(node) / "trusted.crt").write_text(new_ca)
        reload()
        eventually(lambda: not is_connected(leaked), what="the end of Raft's connection")
        with pytest.raises((OSError, http.client.HTTPException)):
            ping()
        eventually(lambda: is_connected(kept[1]) and cluster.health(kept[0])[0] == 200, what="the other nodes' new connections")
        cluster.client(EAST, via=kept[0], retries=10).create_secret(Name="later", SecretString="v")
        eventually(lambda: cluster.health(leaked)[0] == 503, what="the old node's isolation")
