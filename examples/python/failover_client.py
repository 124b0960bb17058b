"""Reads a region's secrets, and their replicas in other regions while that region does not answer."""
from collections.abc import Sequence

import boto3
import botocore.awsrequest
import botocore.config
import botocore.exceptions

# The next region is the retry, so the SDK gets one short attempt in each region.
CONFIG = botocore.config.Config(connect_timeout=1, read_timeout=2, retries={"total_max_attempts": 1})
# Another region may have an unrelated secret of the same name. With this header, Redoubt finds only a secret that the named region
# shares, and repeats the header to confirm that. AWS ignores the header, so compare DescribeSecret's PrimaryRegion there.
SAME_AS = "x-redoubt-same-as"


def is_outage(error: Exception) -> bool:
    """A refusal such as AccessDeniedException is an answer. Asking another region would only hide it."""
    if isinstance(error, botocore.exceptions.ClientError):
        return bool(error.response["ResponseMetadata"]["HTTPStatusCode"] >= 500 or error.response["Error"]["Code"] == "ThrottlingException")
    return isinstance(error, (botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError))


class FailoverClient:
    def __init__(self, regions: Sequence[str]) -> None:
        """The first of `regions` is the application's own region. The others are in order of preference."""
        self._region = regions[0]
        self._own, *self._others = [boto3.client("secretsmanager", region_name=region, config=CONFIG) for region in regions]
        for client in self._others:
            client.meta.events.register("before-sign", self._ask_for_replica)

    def _ask_for_replica(self, request: botocore.awsrequest.AWSRequest, **_: object) -> None:
        request.headers[SAME_AS] = self._region

    def get(self, name: str) -> str:
        """Takes a name, because an ARN belongs to one region. A replica may return an older value than the primary has."""
        try:
            return str(self._own.get_secret_value(SecretId=name)["SecretString"])
        except Exception as error:
            if is_outage(error) and (value := self._get_replica(name)) is not None:
                return value
            raise

    def _get_replica(self, name: str) -> str | None:
        for client in self._others:
            try:
                response = client.get_secret_value(SecretId=name)
            except Exception as error:
                if is_outage(error) or isinstance(error, client.exceptions.ResourceNotFoundException):
                    continue
                raise
            if response["ResponseMetadata"]["HTTPHeaders"].get(SAME_AS) == self._region:
                return str(response["SecretString"])
        return None
