"""Creates botocore clients for an instance, and redirects the clients that the code under test creates."""
import contextlib
import contextvars
import functools
import inspect
import os
import re
import threading
import urllib.parse
import weakref
from collections.abc import Callable, Iterator, Mapping
from typing import Any
from unittest import mock

import boto3
import botocore.client
import botocore.config
import botocore.exceptions
import botocore.loaders
import botocore.session

ACCESS_KEY_ID = SECRET_ACCESS_KEY = "test"
SERVICES = ("SECRETS_MANAGER", "KMS", "IAM", "STS", "SIGNIN", "ROLESANYWHERE")
# These variables would override the instance's keys, or make a client refuse its endpoint.
CONFLICTING = ("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_CREDENTIAL_EXPIRATION", "AWS_ROLE_ARN",
               "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
               "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT", "REDOUBT_CONFIG")
AWS_HOST = re.compile(r"\.(amazonaws\.(com|com\.cn|eu)|api\.aws|amazonwebservices\.com\.cn)\.?$")

function_region: contextvars.ContextVar[str | None] = contextvars.ContextVar("function_region", default=None)
"""The region of the rotation function that the current thread runs. Lambda would put it into AWS_REGION, which threads share."""

# A botocore session is not thread-safe. Rotation functions have a process each in Lambda, but here they share boto3's default session.
_session_lock = threading.RLock()
# These clients got their endpoint from a redirection. The code under test may keep one for a later test, which may have another instance.
_redirected: "weakref.WeakSet[Any]" = weakref.WeakSet()
# A test named the endpoints of these clients itself.
_chosen: "weakref.WeakSet[Any]" = weakref.WeakSet()
# A redirection within another one calls the functions that the outer one has replaced. The outer one would otherwise take the calls back.
_replaced: "weakref.WeakKeyDictionary[Any, Any]" = weakref.WeakKeyDictionary()
_create_client = botocore.session.Session.create_client
_model_files = botocore.loaders.JSONFileLoader()
_model_files.load_file = functools.cache(_model_files.load_file)


def new_session() -> Any:
    """Returns a boto3 session that reuses the parsed files of botocore's models. Parsing them again would cost each test 25 to 50 ms."""
    session = botocore.session.get_session()
    session.get_component("data_loader").file_loader = _model_files
    return boto3.Session(botocore_session=session)


@functools.cache
def isolated_session() -> Any:
    """Returns a session in which every setting has botocore's default, whatever the environment and the files in ~/.aws say."""
    defaults = {name: row[2] for name, row in botocore.session.Session.SESSION_VARIABLES.items()}
    defaults.update(config_file=os.devnull, credentials_file=os.devnull)
    return botocore.session.Session(session_vars={name: (None, None, default, None) for name, default in defaults.items()})


def create_client(endpoint: str, ca_bundle: str | None, region: str, service: str, credentials: Mapping[str, Any] | None, config: Any) -> Any:
    keys = credentials or {"AccessKeyId": ACCESS_KEY_ID, "SecretAccessKey": SECRET_ACCESS_KEY}
    with _session_lock:
        client = _create_client(isolated_session(), service, region_name=region, endpoint_url=endpoint, verify=ca_bundle or True,
                                aws_access_key_id=keys["AccessKeyId"], aws_secret_access_key=keys["SecretAccessKey"],
                                aws_session_token=keys.get("SessionToken"), config=config.merge(botocore.config.Config(proxies={})))
        _chosen.add(client)
    return client


def configured_endpoints() -> set[str]:
    """Returns the endpoints that the environment and the files in ~/.aws give to the services of Redoubt. They may be a real server."""
    urls = [os.environ.get(name) for name in ("AWS_ENDPOINT_URL", *(f"AWS_ENDPOINT_URL_{service}" for service in SERVICES))]
    with contextlib.suppress(botocore.exceptions.BotoCoreError):
        files = botocore.session.Session().full_config
        sections = [*files["profiles"].values(), *(block.get(name.lower()) for block in files.get("services", {}).values() for name in SERVICES)]
        urls += [section.get("endpoint_url") for section in sections if isinstance(section, dict)]
    return {url.rstrip("/") for url in urls if url}


_configured_at_import = configured_endpoints()


def endpoint_variable(service_model: Any) -> str | None:
    return os.environ.get("AWS_ENDPOINT_URL_" + re.sub(r"\W", "_", service_model.service_id).upper())


def environment(endpoint: str, ca_bundle: str | None, region: str) -> dict[str, str]:
    variables = {name: value for name, value in os.environ.items() if name not in CONFLICTING}
    variables.update({f"AWS_ENDPOINT_URL_{service}": endpoint for service in SERVICES},
                     AWS_ENDPOINT_URL=endpoint, REDOUBT_TEST_ENDPOINT=endpoint, AWS_REGION=region, AWS_DEFAULT_REGION=region,
                     AWS_ACCESS_KEY_ID=ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET_ACCESS_KEY,
                     AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull, AWS_EC2_METADATA_DISABLED="true")
    if ca_bundle:
        variables.update(AWS_CA_BUNDLE=ca_bundle, NODE_EXTRA_CA_CERTS=ca_bundle)
    exempt = (variables.get("no_proxy") or variables.get("NO_PROXY") or "").split(",")
    if exempt != ["*"]:
        hosts = dict.fromkeys([*exempt, urllib.parse.urlsplit(endpoint).hostname])
        variables["no_proxy"] = variables["NO_PROXY"] = ",".join(filter(None, hosts))
    return variables


def serialized(function: Callable[..., Any]) -> Callable[..., Any]:
    def locked(*args: Any, **kwargs: Any) -> Any:
        with _session_lock:
            return function(*args, **kwargs)
    return locked


def is_aws(url: str) -> bool:
    return AWS_HOST.search(urllib.parse.urlsplit(url).hostname or "") is not None


@contextlib.contextmanager
def environment_replaced(variables: Mapping[str, str]) -> Iterator[None]:
    """Restores only the variables that it changed. Other fixtures may set variables meanwhile that must outlast the test."""
    def assign(values: Mapping[str, str | None]) -> None:
        for name, value in values.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value

    before = {name: os.environ.get(name) for name in {*os.environ, *variables} if os.environ.get(name) != variables.get(name)}
    assign({name: variables.get(name) for name in before})
    try:
        yield
    finally:
        assign(before)


@contextlib.contextmanager
def redirected(endpoint: str, ca_bundle: str | None, region: str, configured: set[str]) -> Iterator[None]:
    """Sends the calls of every botocore client to the instance, unless the client has an endpoint of its own, outside AWS and `configured`.

    The environment alone is not enough. botocore before 1.31 ignores AWS_ENDPOINT_URL, and a client that a module created when it was imported
    has its endpoint and keys already.
    """
    create, make_call = botocore.session.Session.create_client, botocore.client.BaseClient._make_api_call
    create, make_call = _replaced.get(create, create), _replaced.get(make_call, make_call)
    signature = inspect.signature(_create_client)
    substitutes: "weakref.WeakKeyDictionary[Any, Any]" = weakref.WeakKeyDictionary()

    @serialized
    def create_redirected(*args: Any, **kwargs: Any) -> Any:
        arguments = signature.bind(*args, **kwargs).arguments
        session = arguments.pop("self")
        if not arguments.get("region_name") and not getattr(arguments.get("config"), "region_name", None):
            arguments["region_name"] = session.instance_variables().get("region") or function_region.get()
        url = arguments.get("endpoint_url") or endpoint_variable(session.get_service_model(arguments["service_name"]))
        is_chosen = url and not is_aws(url) and (url != endpoint or url == arguments.get("endpoint_url"))
        client = create(session, **{**arguments, "endpoint_url": url if is_chosen else endpoint})
        (_chosen if is_chosen else _redirected).add(client)
        return client

    def is_astray(client: Any) -> bool:
        url = client.meta.endpoint_url
        if client in _redirected or is_aws(url):
            return bool(url != endpoint)
        is_configured = url.rstrip("/") in configured | _configured_at_import
        return is_configured and client not in _chosen and url not in (endpoint, endpoint_variable(client.meta.service_model))

    def make_redirected_call(client: Any, operation_name: str, api_params: Any) -> Any:
        meta = client.meta
        if not is_astray(client):
            return make_call(client, operation_name, api_params)
        if client not in substitutes:
            config = botocore.config.Config(retries=dict(meta.config.retries or {}), connect_timeout=meta.config.connect_timeout,
                                            read_timeout=meta.config.read_timeout)
            substitutes[client] = create_client(endpoint, ca_bundle, meta.region_name, meta.service_model.service_name, None, config)
        try:
            return make_call(substitutes[client], operation_name, api_params)
        except botocore.exceptions.ClientError as error:
            # Each session has its own exception classes, and the caller catches those of its client.
            raise client.exceptions.from_code(error.response["Error"].get("Code"))(error.response, operation_name) from None

    _replaced.update({create_redirected: create, make_redirected_call: make_call})
    # boto3's default session keeps the keys and the profile that it found first, so the test gets a new session.
    with (environment_replaced(environment(endpoint, ca_bundle, region)),
          mock.patch.object(boto3, "DEFAULT_SESSION", new_session()),
          mock.patch.object(botocore.session.Session, "create_client", create_redirected),
          mock.patch.object(botocore.client.BaseClient, "_make_api_call", make_redirected_call)):
        yield
