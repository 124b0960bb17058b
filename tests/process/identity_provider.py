"""Runs a real OpenID Connect provider that allows only the code flow with PKCE (oidc/provider.mjs), with a certificate from a private CA."""
import http.cookiejar
import json
import pathlib
import ssl
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

from cluster import START_SECONDS, eventually
from databases import free_port, make_certificates
from npm import installed_client


class NoRedirects(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *arguments: Any) -> None:
        return None


class IdentityProvider:
    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir(exist_ok=True)
        make_certificates(folder)
        self.folder, self.ca = folder, folder / "ca.pem"
        self.host = f"localhost:{free_port()}"
        self.issuer = f"https://{self.host}"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, clients: list[dict[str, Any]], people: dict[str, dict[str, Any]], claims_in_token: bool = True) -> None:
        """`people` maps each subject to its claims. Without `claims_in_token`, only the UserInfo endpoint has them. Each start has a new key."""
        settings, log = self.folder / "settings.json", self.folder / "log"
        settings.write_text(json.dumps({"issuer": self.issuer, "certificate": str(self.folder / "server.pem"), "key": str(self.folder / "server.key"),
                                        "clients": clients, "people": people, "claimsInToken": claims_in_token}))
        scripts, node = installed_client("oidc")
        with open(log, "wb") as output:
            process = self.process = subprocess.Popen([node, "provider.mjs", settings], cwd=scripts, stdout=output, stderr=output)

        def listens() -> bool:
            assert process.poll() is None, log.read_text()
            return "ready\n" in log.read_text()
        eventually(listens, START_SECONDS, what="the identity provider")

    def stop(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def __enter__(self) -> "IdentityProvider":
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def authorize(self, url: str, person: str) -> dict[str, str]:
        """Acts as the person's browser. Returns the query with which the provider sends it back, or else {"page": TEXT}."""
        opener = urllib.request.build_opener(NoRedirects, urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()),
                                             urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca)))
        while url.startswith(self.issuer + "/"):
            try:
                opener.open(url + (f"?person={person}" if "/interaction/" in url else ""), timeout=30).close()
                raise AssertionError(f"{url} has shown a page")
            except urllib.error.HTTPError as response:
                if "Location" not in response.headers:
                    return {"page": response.read().decode()}
                url = urllib.parse.urljoin(url, response.headers["Location"])
        parts = urllib.parse.urlsplit(url)
        return dict(urllib.parse.parse_qsl(parts.query or parts.fragment))
