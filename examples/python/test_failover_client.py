import botocore.exceptions
import pytest

from failover_client import FailoverClient
from pytest_redoubt import Redoubt

US, EU = "us-east-1", "eu-west-1"


@pytest.fixture
def client(redoubt: Redoubt) -> FailoverClient:
    redoubt.client(US).create_secret(Name="app/db", SecretString="s1", AddReplicaRegions=[{"Region": EU}])
    redoubt.wait("in-sync")
    return FailoverClient([US, EU])


def regions_asked(redoubt: Redoubt) -> list[str | None]:
    return [request["region"] for request in redoubt.requests("GetSecretValue")]


def test_prefers_the_first_region(redoubt: Redoubt, client: FailoverClient) -> None:
    assert client.get("app/db") == "s1"
    assert regions_asked(redoubt) == [US]


def test_reads_a_lagging_replica_when_the_primary_dies(redoubt: Redoubt, client: FailoverClient) -> None:
    redoubt.hold("app/db")
    redoubt.client(US).put_secret_value(SecretId="app/db", SecretString="s2")
    assert client.get("app/db") == "s2"
    redoubt.kill(US)
    assert client.get("app/db") == "s1"


def test_reads_a_replica_that_was_promoted_meanwhile(redoubt: Redoubt, client: FailoverClient) -> None:
    redoubt.kill(US)
    redoubt.client(EU).stop_replication_to_replica(SecretId="app/db")
    redoubt.client(EU).put_secret_value(SecretId="app/db", SecretString="s2")
    assert client.get("app/db") == "s2"


def test_does_not_take_an_unrelated_secret_of_the_same_name(redoubt: Redoubt, client: FailoverClient) -> None:
    for region in (US, EU):
        redoubt.client(region).create_secret(Name="app/local", SecretString=region)
    redoubt.inject("InternalServiceError", region=US)
    with pytest.raises(botocore.exceptions.ClientError, match="InternalServiceError"):
        client.get("app/local")


@pytest.mark.parametrize("code", ["ThrottlingException", "InternalServiceError"])
def test_fails_over_and_back(redoubt: Redoubt, client: FailoverClient, code: str) -> None:
    redoubt.inject(code, region=US, count=1)
    assert [client.get("app/db"), client.get("app/db")] == ["s1", "s1"]
    assert regions_asked(redoubt) == [US, EU, US]


def test_does_not_hide_a_refusal(redoubt: Redoubt, client: FailoverClient) -> None:
    redoubt.inject("AccessDeniedException", region=US)
    with pytest.raises(botocore.exceptions.ClientError, match="AccessDeniedException"):
        client.get("app/db")
    assert regions_asked(redoubt) == [US]
