"""A DNS server for tests. It answers from a table that the test may change, and asks nobody else."""
import contextlib
import socket
import struct
import threading

TYPE_A = b"\0\1"


class NameServer(contextlib.AbstractContextManager):
    def __init__(self, address: str = "127.0.0.1", port: int = 0) -> None:
        self.names: dict[str, str] = {}
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((address, port))
        self.port = self.socket.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def answer(self, query: bytes) -> bytes:
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode().lower())
            at += 1 + query[at]
        address, record = self.names.get(".".join(labels)), b""
        if address and query[at + 1:at + 3] == TYPE_A:
            record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 1, 4) + socket.inet_aton(address)
        return query[:2] + struct.pack("!5H", 0x8180 if address else 0x8183, 1, bool(record), 0, 0) + query[12:at + 5] + record

    def serve(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                query, client = self.socket.recvfrom(1500)
                self.socket.sendto(self.answer(query), client)

    def __exit__(self, *_: object) -> None:
        self.socket.close()
