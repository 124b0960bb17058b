"""The task of this DAG writes the connections and variables that Airflow gives it to seen.json in the home folder."""
import json
import pathlib

from airflow.sdk import Connection, Variable, dag, task


@dag(schedule=None)
def read_secrets():
    @task
    def read(rendered):
        connections = {name: Connection.get(name) for name in ("from_uri", "from_json")}
        seen = {name: [found.conn_type, found.login, found.password, found.host, found.port] for name, found in connections.items()}
        seen |= {"variable": Variable.get("token"), "template": rendered, "missing": Variable.get("missing", default="the default")}
        (pathlib.Path.home() / "seen.json").write_text(json.dumps(seen))

    read("{{ var.value.token }}")


read_secrets()
