"""What plays AWS Secrets Manager for tests, all of it on loopback: a deployment of its own, or moto's server, each behind a proxy that tests tell
what goes wrong.

    with Deployment() as service:            # or Moto()
        service.client().create_secret(...)
        service.proxy.rule = lambda call: "ThrottlingException" if call.number == 1 else None
        service.address(name="app/*")        # aws:http://127.0.0.1:PORT?..., a peer region

    @everywhere
    def test_something(place):               # with each of them, and a region of its own beside it: place.there, place.here

moto is `moto_server` of the PATH, or comes from conda-forge by micromamba, once a machine. Where neither is to be had the cases with moto
are skipped.
"""
import collections
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request

import botocore.config

import evidence
from cluster import ACCOUNT, Cluster, create_client, eventually
from databases import free_port
from machine import lacks
from programs import find_program
from test_canary import files_below, forms

REGION, HERE = "eu-central-1", "us-east-1"  # the service's, and the one beside it
OTHER_ACCOUNT = "210987654321"
START_SECONDS = 90
UNHAPPY = {"ThrottlingException": "Rate exceeded", "ExpiredTokenException": "The security token included in the request is expired",
           "AccessDeniedException": "User: arn:aws:iam::123456789012:user/test is not authorized to perform that",
           "LimitExceededException": "The request failed because it would exceed one of the Secrets Manager quotas.",
           "ResourceNotFoundException": "Secrets Manager can't find the specified secret.",
           "InternalServiceError": "An error occurred on the server side."}

READING = [f"secretsmanager:{operation}" for operation in ("DescribeSecret", "GetResourcePolicy", "GetSecretValue", "ListSecrets")]

Call = collections.namedtuple("Call", "number nth operation members key")


def allow(action, **members):
    """The text of a policy."""
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, **members}]})


class Door(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, request, client_address):
        """Clients that were killed are no news."""
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


class Proxy:
    """Hands calls on to a service on loopback. `rule` looks at each Call (`number` counts from 1 on, `nth` those of its operation; `key` is the id of
    the access key that has signed it) and returns what becomes of it:

    | None | it is handed on |
    | the name of an error | it is answered with that |
    | a dict | it is answered with that JSON |
    | "cut" | the connection ends before the service has heard of it |
    | "lose" | the service has done it, and the connection ends |
    | "lag" | it gets the service's previous answer to the same call, or ResourceNotFoundException if there was none |
    | a number | it is answered so many seconds later |
    | a function | is called when the service has done it; then the connection ends |
    """

    def __init__(self, upstream):
        self.upstream = urllib.parse.urlsplit(upstream)
        assert self.upstream.hostname == "127.0.0.1"
        self.rule, self.calls, self.lock = None, [], threading.Lock()
        self.answers = {}
        self.server = Door(("127.0.0.1", 0), self.make_handler())
        self.endpoint = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def forget(self):
        """Calls are counted from 1 on again, and all goes well."""
        with self.lock:
            self.rule, self.calls = None, []

    def counts(self):
        """{operation: calls}"""
        with self.lock:
            return collections.Counter(call.operation for call in self.calls)

    def note(self, headers, body):
        target = headers.get("X-Amz-Target")
        members = json.loads(body) if target else dict(urllib.parse.parse_qsl(body.decode()))
        key = re.search(r"Credential=([^/]+)/", headers.get("Authorization", ""))
        operation = target.rpartition(".")[2] if target else members.get("Action")
        with self.lock:
            nth = 1 + sum(call.operation == operation for call in self.calls)
            call = Call(len(self.calls) + 1, nth, operation, members, key and key[1])
            self.calls.append(call)
            rule = self.rule
        return rule(call) if rule else None

    def make_handler(proxy):  # pylint: disable=no-self-argument
        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def setup(self):
                super().setup()
                self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.behind = http.client.HTTPConnection(proxy.upstream.hostname, proxy.upstream.port, timeout=60)

            def finish(self):
                self.behind.close()
                super().finish()

            def log_message(self, *_):
                pass

            def answer(self, status, content_type, body):
                self.send_response(status)
                self.send_header("Content-Type", content_type)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def hang_up(self):
                self.close_connection = True
                self.connection.shutdown(socket.SHUT_RDWR)

            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                what = proxy.note(self.headers, body)
                if what == "cut":
                    return self.hang_up()
                if isinstance(what, dict):
                    return self.answer(200, "application/x-amz-json-1.1", json.dumps(what).encode())
                asked = (self.headers.get("X-Amz-Target"), body)
                if what == "lag" and asked in proxy.answers:
                    return self.answer(*proxy.answers[asked])
                what = "ResourceNotFoundException" if what == "lag" else what
                if what in UNHAPPY:
                    return self.answer(500 if what == "InternalServiceError" else 400, "application/x-amz-json-1.1",
                                       json.dumps({"__type": what, "message": UNHAPPY[what]}).encode())
                try:
                    self.behind.request("POST", self.path, body, dict(self.headers))
                    behind = self.behind.getresponse()
                    text = behind.read()
                except (OSError, http.client.HTTPException):
                    return self.hang_up()  # the service is away
                if callable(what):
                    what()
                if what == "lose" or callable(what):
                    return self.hang_up()
                time.sleep(what or 0)
                answer = proxy.answers[asked] = (behind.status, behind.headers.get("Content-Type", ""), text)
                return self.answer(*answer)
        return Handler


class Service:
    """What both have in common. `key` is (id, secret) of who may do everything there; `next_key` is another one of the same account, `other_key` one
    of OTHER_ACCOUNT."""

    def __init__(self, upstream, key):
        self.upstream, self.key, self.proxy = upstream, key, Proxy(upstream)
        self.folder = evidence.create("cloud-")
        self.credentials = self.write_key()

    def write_key(self, key=None, name="credentials"):
        """A file of an access key, as AWS's tools have it; it takes the place of another at once."""
        path, (key_id, secret, *token) = self.folder / name, key or self.key
        half = path.with_suffix(f".{threading.get_ident()}")  # several of the proxy's threads may write the key at once
        half.write_text(f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n" +
                        "".join(f"aws_session_token = {text}\n" for text in token))
        half.chmod(0o600)
        half.rename(path)
        return path

    def client(self, key=None, service="secretsmanager"):
        """Somebody who works there, past the proxy."""
        key_id, secret = key or self.key
        return create_client(service, endpoint_url=self.upstream, aws_access_key_id=key_id, aws_secret_access_key=secret, region_name=REGION,
                             config=botocore.config.Config(retries={"max_attempts": 0}, connect_timeout=5, read_timeout=30))

    def address(self, proxy=None, **words):
        """A peer region's; `words` add to it or take the place of what it has. `proxy`: another one than the service's."""
        words = {"region": REGION, "credentials": self.credentials, "interval": 1, **words}
        return f"aws:{(proxy or self.proxy).endpoint}?" + "&".join(f"{word}={value}" for word, value in words.items())

    def environment(self):
        """For commands that call it: nothing but this service can be meant."""
        env = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        env.update(AWS_ENDPOINT_URL=self.proxy.endpoint, AWS_ENDPOINT_URL_STS=self.proxy.endpoint, AWS_REGION=REGION, AWS_CONFIG_FILE="/dev/null",
                   AWS_SHARED_CREDENTIALS_FILE=str(self.credentials), AWS_EC2_METADATA_DISABLED="true")
        return env

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.proxy.close()
        evidence.discard(self.folder)


class Deployment(Service):
    """A region of Redoubt that knows nobody."""

    def __init__(self):
        self.cluster = Cluster([REGION])
        self.next_key, self.other_key = (("AKIA" + name, f"the-secret-access-key-of-{name}") for name in ("NEXT", "OTHER"))
        with open(self.cluster.data / "credentials", "a", encoding="ascii") as file:
            for key, account in ((self.next_key, ACCOUNT), (self.other_key, OTHER_ACCOUNT)):
                print(*key, account, file=file)
        self.cluster.start()
        super().__init__(self.cluster.endpoint(REGION), (self.cluster.access_key, self.cluster.secret_key))

    def make_role(self):
        """The ARN of a role that may read secrets of OTHER_ACCOUNT, and a key that may assume it."""
        theirs, ours = self.client(self.other_key, "iam"), self.client(service="iam")
        role = theirs.create_role(RoleName="reader", AssumeRolePolicyDocument=allow("sts:AssumeRole", Principal={"AWS": ACCOUNT}))["Role"]["Arn"]
        theirs.put_role_policy(RoleName="reader", PolicyName="read", PolicyDocument=allow(READING, Resource="*"))
        ours.create_user(UserName="bob")
        ours.put_user_policy(UserName="bob", PolicyName="assume", PolicyDocument=allow("sts:AssumeRole", Resource=role))
        key = ours.create_access_key(UserName="bob")["AccessKey"]
        return role, (key["AccessKeyId"], key["SecretAccessKey"])

    def stop(self):
        self.cluster.kill(REGION)

    def start(self):
        self.cluster.start()

    def __exit__(self, kind, value, trace):
        super().__exit__()
        self.cluster.__exit__(kind, value, trace)


class Moto(Service):
    """It keeps everything in memory, and believes every signature: the account is that of a role, or ACCOUNT."""

    def __init__(self):
        self.program = find_program("moto_server", "moto")
        self.port, self.process = free_port(), None
        super().__init__(f"http://127.0.0.1:{self.port}", ("AKIAOFMOTO", "moto-believes-it"))
        self.log = self.folder / "log"
        self.next_key = ("AKIAOFMOTOTOO", "moto-believes-it")
        self.start()

    def __enter__(self):
        eventually(self.answers, START_SECONDS, every=0.05, what="moto's answer")
        key = self.client(service="sts").assume_role(RoleArn=self.make_role()[0], RoleSessionName="test")["Credentials"]
        self.other_key = (key["AccessKeyId"], key["SecretAccessKey"])
        return self

    def start(self):
        env = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "TMPDIR": str(self.folder), "AWS_EC2_METADATA_DISABLED": "true",
               "AWS_ACCESS_KEY_ID": "none", "AWS_SECRET_ACCESS_KEY": "none"}
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", str(self.program), "-H", "127.0.0.1", "-p", str(self.port)],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder, env=env, start_new_session=True)

    def answers(self):
        assert self.process.poll() is None, self.log.read_text(errors="replace")[-3000:]
        try:
            with urllib.request.urlopen(self.upstream + "/moto-api/", timeout=5):
                return True
        except OSError:
            return False

    def make_role(self):
        return f"arn:aws:iam::{OTHER_ACCOUNT}:role/reader", self.key

    def stop(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def __exit__(self, *_):
        self.stop()
        super().__exit__()


class Place:
    """A service, and a region that has something to do with it."""

    def __init__(self, service, home):
        self.service, self.home, self.proxy = service, home, service.proxy
        self.there, self.here = service.client(), home.client(HERE)

    def check_hidden(self, name, *values):
        """In no log, no other file and no command line of either side is a value, in any form. The name of a secret is, so they would be found."""
        folders = [self.home.folder, self.service.folder] + ([self.service.cluster.folder] if isinstance(self.service, Deployment) else [])
        texts = {path: data for folder in folders for path, data in files_below(folder)}
        texts |= {node: pathlib.Path(f"/proc/{process.pid}/cmdline").read_bytes() for node, process in self.home.processes.items()}
        assert any(name.encode() in text for text in texts.values())
        for value in values:
            found = [path for path, text in texts.items() if any(form in text for form in forms(value).values())]
            assert not found, f"{value}: {found}"


@contextlib.contextmanager
def open_places(has_moto, prepare=None):
    """One with a deployment, and with `has_moto` one with moto. `prepare(home)` comes before the start of the region."""
    with contextlib.ExitStack() as stack:
        services, places = [], []
        if has_moto:
            try:
                services.append(Moto())  # it takes some seconds to start
            except LookupError as error:
                lacks(f"moto: {error}")
        for service in [Deployment(), *services]:
            home = stack.enter_context(Cluster([HERE]))
            if prepare:
                prepare(home)
            places.append(Place(stack.enter_context(service), home.start()))
        yield places


def together(call, items):
    """What the calls return, which run at the same time: they mostly wait."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(call, items))


def everywhere(test):
    """The test takes a fixture `places`, and is true in each of them."""
    def test_everywhere(places):
        def run(place):
            place.service.write_key()
            place.proxy.forget()
            test(place)
        together(run, places)
    return test_everywhere
