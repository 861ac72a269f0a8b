"""The kubelet's port, for `kubectl logs` without options, and for `kubectl exec` without a terminal."""

import base64
import contextlib
import hashlib
import json
import ssl
import struct
import subprocess
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

from .api import PKI, Object
from .container import log_of
from .kubelet import Pods
from .machine import FAMILY, in_background
from .provider import KUBELET_PORT

# From RFC 6455.
WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
BINARY, CLOSE = 2, 8
# The first byte of a message in v5.channel.k8s.io.
STDIN, STDOUT, STDERR, RESULT, END = 0, 1, 2, 3, 255


def start(pods: Pods) -> None:
    Handler.pods = pods
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(PKI / "tls.crt", PKI / "tls.key")
    server = Server(("", KUBELET_PORT), Handler)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    in_background(server.serve_forever)


class Server(ThreadingHTTPServer):
    address_family = FAMILY


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    pods: Pods

    def do_GET(self) -> None:
        self.close_connection = True
        url = urlsplit(self.path)
        query = parse_qs(url.query, keep_blank_values=True)
        match url.path.split("/")[1:]:
            case ["containerLogs", namespace, name, container]:
                log = log_of(self.pods[namespace, name].pod, container)
                self.send_response(200)
                self.end_headers()
                self.wfile.write(log.read_bytes() if log.exists() else b"")
            case ["exec", namespace, name, _] if (
                running := self.pods[namespace, name].container
            ) and "tty" not in query:
                self.accept_websocket()
                self.execute(running.inside(query["command"]), self.read_stdin() if "input" in query else b"")
            case _:
                self.send_error(501, "the kubelet's stand-in lacks this")

    def accept_websocket(self) -> None:
        digest = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest()
        self.send_response(101)
        self.send_header("Upgrade", "websocket")
        self.send_header("Connection", "Upgrade")
        self.send_header("Sec-WebSocket-Accept", base64.b64encode(digest).decode())
        self.send_header("Sec-WebSocket-Protocol", "v5.channel.k8s.io")
        self.end_headers()

    def read_stdin(self) -> bytes:
        stdin = bytearray()
        while (frame := self.read_frame()) != (BINARY, bytes([END, STDIN])):
            if frame[0] == BINARY:
                stdin += frame[1][1:]
        return bytes(stdin)

    def execute(self, command: list[str], stdin: bytes) -> None:
        ended = subprocess.run(command, input=stdin, capture_output=True, check=False)
        result: Object = {"status": "Success"}
        if ended.returncode:
            causes = [{"reason": "ExitCode", "message": str(ended.returncode)}]
            result = {"status": "Failure", "reason": "NonZeroExitCode", "details": {"causes": causes}}
        for channel, data in ((STDOUT, ended.stdout), (STDERR, ended.stderr), (RESULT, json.dumps(result).encode())):
            self.wfile.write(struct.pack("!BBQB", 0x80 | BINARY, 127, len(data) + 1, channel) + data)
        self.wfile.write(struct.pack("!BBH", 0x80 | CLOSE, 2, 1000))
        # Closing with unread pings would reset the connection, and lose the output.
        with contextlib.suppress(OSError):
            self.rfile.read()

    def read_frame(self) -> tuple[int, bytes]:
        first, second = self.rfile.read(2)
        length = second & 0x7F
        if length >= 126:
            length = int.from_bytes(self.rfile.read(2 if length == 126 else 8), "big")
        mask = self.rfile.read(4)
        return first & 0x0F, bytes(byte ^ mask[at % 4] for at, byte in enumerate(self.rfile.read(length)))

    def log_message(self, format: str, *arguments: object) -> None:
        """Keeps requests out of the test's output."""
