"""Runs moto's server in a thread of this process, for the services that Redoubt lacks. It shares its state with moto's decorators."""
import http.client
import importlib

from .errors import StartError

HOST = "127.0.0.1"


class Moto:
    def __init__(self) -> None:
        try:
            self._server = importlib.import_module("moto.server").ThreadedMotoServer(ip_address=HOST, port=0, verbose=False)
        except ImportError as error:
            raise StartError(f"The setting `moto` needs moto 5.1 or newer with its server, as in `pip install 'moto[server]'`: {error}") from None
        self._server.start()
        self._port = self._server.get_host_and_port()[1]
        self.url = f"http://{HOST}:{self._port}"

    def reset(self) -> None:
        connection = http.client.HTTPConnection(HOST, self._port, timeout=60)
        connection.request("POST", "/moto-api/reset")
        connection.getresponse().read()
        connection.close()

    def close(self) -> None:
        self._server.stop()
