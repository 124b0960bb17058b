"""HTTP for the clients of a world. Connections are kept, as SDKs keep them, unless a request asks for a new one."""
import collections
import re
import select
import socket

import wire


class Connections:
    def __init__(self, ca):
        """Without the certificate of an authority, the connections have no TLS."""
        self.idle, self.tls = collections.defaultdict(list), None
        if ca:
            import ssl  # the worlds without TLS save the time to load it
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            self.tls.load_verify_locations(ca)

    def take(self, port):
        """Returns an idle connection that its server has not closed, or None."""
        while self.idle[port]:
            connection, poll = self.idle[port].pop(), select.poll()
            poll.register(connection, select.POLLIN)
            if not poll.poll(0):
                return connection
            connection.close()
        return None

    def connect(self, port, timeout):
        connection = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        return self.tls.wrap_socket(connection, server_hostname="127.0.0.1") if self.tls else connection

    def exchange(self, port, timeout, method="POST", target="/", headers=None, body=b"", is_kept=True):
        """Returns a wire.Answer. Raises OSError if no whole answer arrives."""
        headers = {"Host": f"127.0.0.1:{port}", **(headers or {}), "Content-Length": len(body)}
        head = f"{method} {target} HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + "\r\n"
        connection = (self.take(port) if is_kept else None) or self.connect(port, timeout)
        try:
            connection.settimeout(timeout)
            connection.sendall(head.encode() + body)
            answer = receive(connection)
        except OSError:
            connection.close()
            raise
        if is_kept and answer.headers.get("connection") != "close":
            self.idle[port].append(connection)
        else:
            connection.close()
        return answer


def receive(connection):
    data = b""
    while piece := connection.recv(65536):
        data += piece
        head, end, body = data.partition(b"\r\n\r\n")
        if end and len(body) >= int(re.search(rb"(?i)content-length: *(\d+)", head)[1]):
            return wire.Answer(data, is_json=False)
    raise ConnectionError("the connection has ended before the answer")
