"""Runs AWS's caching library for Python and Airflow's Secrets Manager backend through a switchover."""
import hashlib
import json
import shutil

import pytest

import programs
from cluster import REGIONS, eventually
from living_client import allow_on_group, create_user, living_client
from machine import lacks
from tools import HERE, GroupPlace

EAST = REGIONS[0]
SOURCES = HERE / "python"
ALL_BYTES = bytes(range(256))


@pytest.fixture(scope="module")
def installed():
    """Returns the bin folder of a virtual environment with the pinned packages. It is filled before the first test leaves the network."""
    requirements = SOURCES / "requirements.txt"

    def install(folder):
        programs.run(programs.find_python(), "-m", "venv", folder)
        programs.run(folder / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", "--requirement", requirements)
    try:
        return programs.cached(f"python-clients-{hashlib.sha256(requirements.read_bytes()).hexdigest()[:12]}", "bin/airflow", install).parent
    except LookupError as error:
        return lacks(f"Airflow and AWS's caching library: {error}")


@pytest.fixture
def place(installed):
    with GroupPlace() as running:
        yield running


def test_caching_library(installed, place):
    client, first = place.client(EAST), json.dumps({"password": "first"})
    client.create_secret(Name="app/key", SecretString=first)
    client.create_secret(Name="app/binary", SecretBinary=ALL_BYTES)
    user = create_user(place, allow_on_group("DescribeSecret", "GetSecretValue"))
    with living_client(place, installed / "python", SOURCES / "cache.py", **user) as cache:
        assert cache("get", "app/key") == cache("get-expiring", "app/key") == first
        assert cache("inject", "app/key") == "first"
        assert cache("get-binary", "app/binary") == ALL_BYTES.hex()
        assert cache.error("get", "app/missing") == "ResourceNotFoundException"

        place.switch_over()
        client.put_secret_value(SecretId="app/key", SecretString="second")
        eventually(lambda: cache("get-expiring", "app/key") == "second", every=0.1, what="the cache's entry expires")
        assert cache("get", "app/key") == first
        cache("refresh", "app/key")
        assert cache("get", "app/key") == "second"
        assert cache("get", "app/key", "AWSPREVIOUS") == first


def test_airflow(installed, place):
    """Airflow takes the location of its own database from a secret, and a task of a DAG reads connections and variables."""
    client, database = place.client(EAST), place.home / "named-by-a-secret.db"
    prefixes = {f"{kind}_prefix": f"app/airflow/{kind}" for kind in ("connections", "variables", "config")}
    settings = {"AIRFLOW__SECRETS__BACKEND": "airflow.providers.amazon.aws.secrets.secrets_manager.SecretsManagerBackend",
                "AIRFLOW__SECRETS__BACKEND_KWARGS": json.dumps(prefixes), "AIRFLOW__DATABASE__SQL_ALCHEMY_CONN_SECRET": "database",
                "AIRFLOW__CORE__DAGS_FOLDER": str(place.home / "dags"), "AIRFLOW__CORE__LOAD_EXAMPLES": "false",
                "AIRFLOW__METRICS__OTEL_ON": "false", "AIRFLOW__TRACES__OTEL_ON": "false", "SCARF_ANALYTICS": "false", "DO_NOT_TRACK": "1",
                **create_user(place, allow_on_group("GetSecretValue"))}

    def secrets(value):
        members = {"conn_type": "mysql", "login": "json", "password": value, "host": "localhost", "port": 3306}
        return {"app/airflow/connections/from_uri": f"postgres://uri:{value}@localhost:5432/app",
                "app/airflow/connections/from_json": json.dumps(members), "app/airflow/variables/token": value}

    def check_task_sees(value):
        log = place.run(installed / "airflow", "dags", "test", "read_secrets", **settings)
        assert "AccessDenied" not in log  # Airflow logs a refused lookup, and then uses the default too.
        assert json.loads((place.home / "seen.json").read_text()) == {
            "from_uri": ["postgres", "uri", value, "localhost", 5432], "from_json": ["mysql", "json", value, "localhost", 3306],
            "variable": value, "template": value, "missing": "the default"}

    shutil.copytree(SOURCES / "dags", place.home / "dags")  # Airflow would write bytecode into the checkout.
    for name, text in {**secrets("first"), "app/airflow/config/database": f"sqlite:///{database}"}.items():
        client.create_secret(Name=name, SecretString=text)
    place.run(installed / "airflow", "db", "migrate", **settings)
    assert database.stat().st_size > 0
    check_task_sees("first")

    place.switch_over()
    for name, text in secrets("second").items():
        client.put_secret_value(SecretId=name, SecretString=text)
    check_task_sees("second")
