"""The client's side of `aws login`, without a browser: approving a request, redeeming its code, refreshing and signing out (docs/login.md)."""
import base64
import hashlib
import http.client
import json
import secrets
import time
import urllib.parse
import uuid

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils

LOCAL, REMOTE = "arn:aws:signin:::devtools/same-device", "arn:aws:signin:::devtools/cross-device"
LOGIN_POLICY = "arn:aws:iam::aws:policy/SignInLocalDevelopmentAccess"


def text64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def send(endpoint, method, path, body=None, headers=None):
    """Returns the status, the headers and the body of the response."""
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(endpoint).netloc, timeout=30)
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.headers, response.read()
    finally:
        connection.close()


def post(endpoint, path, members, keys=None, headers=None):
    """Calls the service signin, and returns the status and the JSON. `keys` are an AccessKey of IAM or the Credentials of STS."""
    request = AWSRequest("POST", endpoint + path, {"Content-Type": "application/json", **(headers or {})}, json.dumps(members))
    if keys:
        SigV4Auth(Credentials(keys["AccessKeyId"], keys["SecretAccessKey"], keys.get("SessionToken")), "signin", "us-east-1").add_auth(request)
    status, _, body = send(endpoint, "POST", path, request.data, dict(request.headers))
    return status, json.loads(body)


def approve(endpoint, query, keys):
    """Approves the query of an address that a login command has printed. The reply has `redirect`, or `code` for a remote login."""
    status, reply = post(endpoint, "/v1/authorize", {"query": query}, keys)
    assert status == 200, reply
    return reply


class DpopKey:
    def __init__(self, private=None):
        self.private = private or ec.generate_private_key(ec.SECP256R1())
        numbers = self.private.public_key().public_numbers()
        self.jwk = {"kty": "EC", "crv": "P-256", "x": text64(numbers.x.to_bytes(32, "big")), "y": text64(numbers.y.to_bytes(32, "big"))}

    @classmethod
    def with_leading_zero(cls, coordinate):
        """Returns a key whose coordinate "x" or "y" begins with a zero byte, as it does in one of 256 keys."""
        while getattr((key := cls()).private.public_key().public_numbers(), coordinate) >> 248:
            pass
        return key

    def proof(self, endpoint, head=None, **claims):
        parts = ({"typ": "dpop+jwt", "alg": "ES256", "jwk": self.jwk, **(head or {})},
                 {"htm": "POST", "htu": f"{endpoint}/v1/token", "iat": int(time.time()), "jti": str(uuid.uuid4()), **claims})
        text = ".".join(text64(json.dumps(part).encode()) for part in parts)
        numbers = utils.decode_dss_signature(self.private.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
        return text + "." + text64(b"".join(number.to_bytes(32, "big") for number in numbers))


class Login:
    """One run of a login command. After a successful redeem() or refresh(), `keys` has its credentials."""

    def __init__(self, endpoint, remote=False):
        self.endpoint, self.client = endpoint, REMOTE if remote else LOCAL
        self.redirect = f"{endpoint}/v1/sessions/confirmation" if remote else "http://127.0.0.1:50505/oauth/callback"
        self.verifier, self.state, self.key = secrets.token_urlsafe(48), str(uuid.uuid4()), DpopKey()
        self.code = self.refresh_token = self.keys = None

    def query(self, **changes):
        members = {"response_type": "code", "client_id": self.client, "state": self.state, "code_challenge_method": "SHA-256", "scope": "openid",
                   "redirect_uri": self.redirect, "code_challenge": text64(hashlib.sha256(self.verifier.encode()).digest()), **changes}
        return urllib.parse.urlencode({name: value for name, value in members.items() if value is not None}, doseq=True)

    def approve(self, keys):
        reply = approve(self.endpoint, self.query(), keys)
        if self.client == REMOTE:
            answer = base64.b64decode(reply["code"]).decode()
        else:
            address, _, answer = reply["redirect"].partition("?")
            assert address == self.redirect
        members = dict(urllib.parse.parse_qsl(answer))
        assert members["state"] == self.state
        self.code = members["code"]
        return self

    def token(self, members, endpoint=None, proof=None):
        endpoint = endpoint or self.endpoint
        status, reply = post(endpoint, "/v1/token", {"clientId": self.client, **members}, headers={"DPoP": proof or self.key.proof(endpoint)})
        if status == 200:
            self.refresh_token = reply["refreshToken"]
            self.keys = {name[0].upper() + name[1:]: value for name, value in reply["accessToken"].items()}
        return status, reply

    def redeem(self, endpoint=None, proof=None, **changes):
        members = {"grantType": "authorization_code", "code": self.code, "codeVerifier": self.verifier, "redirectUri": self.redirect}
        return self.token({**members, **changes}, endpoint, proof)

    def refresh(self, endpoint=None, proof=None, **changes):
        return self.token({"grantType": "refresh_token", "refreshToken": self.refresh_token, **changes}, endpoint, proof)


def log_in(endpoint, keys, remote=False):
    login = Login(endpoint, remote).approve(keys)
    status, reply = login.redeem()
    assert status == 200, reply
    return login
