"""Objects of Kubernetes, and one server that stands in for both its API and the controller."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

OLD, NEW = "2026-01-01T00:00:00Z", "2026-06-01T00:00:00Z"


def _metadata(name, namespace, created, annotations):
    own = {f"fivenines/{key}": value for key, value in annotations.items()}
    return {"name": name, "namespace": namespace, "creationTimestamp": created, "annotations": own}


def ingress(host, name="web", namespace="shop", *, paths=("/",), created=OLD, **annotations):
    rule = {"host": host, "http": {"paths": [{"path": path, "pathType": "Prefix"} for path in paths]}}
    spec = {"rules": [rule]}
    return {"kind": "Ingress", "metadata": _metadata(name, namespace, created, annotations), "spec": spec}


def http_route(host, name="web", namespace="shop", created=NEW, rules=None, **annotations):
    spec = {"hostnames": [host], "rules": rules or [{"backendRefs": [{"name": "web", "port": 80}]}]}
    return {"kind": "HTTPRoute", "metadata": _metadata(name, namespace, created, annotations), "spec": spec}


class Cluster(ThreadingHTTPServer):
    """Lists ``objects`` one to a page, and as a proxy answers for the hosts with their ``statuses``, or else 404."""

    def __init__(self, port=0):
        super().__init__(("127.0.0.1", port), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.objects = []
        self.statuses = {}
        self.token = "first"
        self.has_gateway_api = True
        self.probed = []
        self.messages = []
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def settings(self, folder, **entry):
        """Return the settings that discover this cluster."""
        (folder / "token").write_text(self.token)
        own = {"domains": ["example.org"], "server": self.url, "token_file": str(folder / "token")}
        return {"discover": {"kubernetes": own | entry}, "defaults": {"proxy": self.url}, "state_dir": str(folder)}

    def stop(self):
        """Stop serving."""
        self.shutdown()
        self.server_close()


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        url = urlsplit(self.path)
        if url.hostname:
            self.server.probed.append(self.path)
            status = self.server.statuses.get(url.hostname, 404)
            self._reply(status, "private words", {"Location": f"https://{url.hostname}/"} if status == 308 else {})
        elif self.headers.get("Authorization") != f"Bearer {self.server.token}":
            self._reply(401, {"kind": "Status", "message": "Unauthorized"})
        elif url.path.endswith("httproutes") and not self.server.has_gateway_api:
            self._reply(404, "404 page not found")
        else:
            kind = "Ingress" if url.path.endswith("ingresses") else "HTTPRoute"
            items = [each for each in self.server.objects if each["kind"] == kind]
            start = int(parse_qs(url.query).get("continue", ["0"])[0])
            metadata = {"continue": str(start + 1)} if start + 1 < len(items) else {}
            self._reply(200, {"items": items[start : start + 1], "metadata": metadata})

    def do_CONNECT(self):
        self._reply(502, "no TLS here")

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.messages.append(body["commonAnnotations"]["description"])
        self._reply(200, "ok")

    def _reply(self, status, value, headers=None):
        body = json.dumps(value).encode()
        self.send_response(status)
        for name, text in {"Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
