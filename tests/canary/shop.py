"""A Flask shop with a login, an API and a token endpoint, behind nginx with TLS."""

import contextlib
import secrets
import socket
import subprocess
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

import flask
from werkzeug.serving import make_server

from tests.canary.world import certificate
from tests.dashboards.peers import program
from tests.ports import free_port
from tests.processes import end

ENVIRONMENT = {"SHOP_PASSWORD": "open & sesame=1", "SHOP_TOKEN": "static-token-1", "CLIENT_SECRET": "client s3cret/+"}

NGINX = """
daemon off; master_process off; pid {folder}/nginx.pid; error_log {folder}/error.log;
events {{}}
http {{
  access_log off; client_body_temp_path {folder}; proxy_temp_path {folder};
  fastcgi_temp_path {folder}; uwsgi_temp_path {folder}; scgi_temp_path {folder};
  ssl_certificate {folder}/cert.pem; ssl_certificate_key {folder}/key.pem;
  gzip on; gzip_min_length 1;
  server {{
    listen 127.0.0.1:{port} ssl;
    location = / {{ return 302 /home; }}
    location = /catalogue.pdf {{ root {folder}; default_type application/pdf; }}
    location /loop {{ return 301 /loop; }}
    location / {{ proxy_pass http://127.0.0.1:{app_port}; proxy_set_header Host $http_host; }}
  }}
  server {{
    listen 127.0.0.1:{login_port} ssl; ssl_client_certificate {folder}/cert.pem; ssl_verify_client optional;
    location /certificate {{ return 200 "certificate: $ssl_client_verify"; }}
    location /stay {{ return 302 /certificate; }}
    location / {{ proxy_pass http://127.0.0.1:{app_port}; }}
  }}
}}
"""


@dataclass
class Shop:
    """The shop's addresses and state. Requests whose path ends with ``broken`` get an error that echoes them."""

    url: str = ""
    login_url: str = ""
    folder: Path = Path()
    broken: str | None = None
    carts: set[str] = field(default_factory=set)
    notes: dict[int, str] = field(default_factory=dict)


def _add_pages(app, shop):
    @app.get("/home")
    def home():
        return f"<h1>Welcome</h1> Hello {flask.session.get('user', 'stranger')}"

    @app.get("/elsewhere")
    def elsewhere():
        return flask.redirect(f"{shop.login_url}/certificate")

    @app.get("/login")
    def login_form():
        flask.session["csrf"] = secrets.token_urlsafe() + "+&="
        return flask.render_template_string('<form><input name="csrf" value="{{ session.csrf }}"></form>')

    @app.post("/login")
    def login():
        form = flask.request.form
        if (form["csrf"], form["password"]) != (flask.session.pop("csrf", None), ENVIRONMENT["SHOP_PASSWORD"]):
            return f"wrong login: {dict(form)}", 403
        flask.session["user"] = form["user"]
        return flask.redirect("/home")

    @app.post("/carts")
    def create_cart():
        shop.carts.add(cart := f"c {len(shop.carts)}?#")
        return {"id": cart}, 201

    @app.post("/carts/<cart>/order")
    def order(cart):
        return {"state": "paid" if cart in shop.carts else "unknown"}

    @app.delete("/carts/<cart>")
    def delete_cart(cart):
        shop.carts.remove(cart)
        return "", 204


def _add_api(app, shop):
    @app.get("/health")
    def health():
        return {"db": {"lag": 0.4}, "nodes": [1, 2, 3], "version": "2.1", "state": "warm"}

    @app.post("/token")
    def token():
        is_right = flask.request.form.get("client_secret") == ENVIRONMENT["CLIENT_SECRET"]
        return {"access_token": ENVIRONMENT["SHOP_TOKEN"]} if is_right else ({"error": "invalid_client"}, 401)

    @app.route("/api/<any(quotes, stock):_name>", methods=["GET", "POST"])
    def simple(_name):
        return {}

    @app.post("/api/notes")
    def create_note():
        shop.notes[7] = flask.request.json["text"]
        return {"id": 7}, 201, {"Location": "/api/notes/7"}

    @app.route("/api/notes/<int:number>", methods=["GET", "DELETE"])
    def note(number):
        return {"id": number, "text": (shop.notes.pop if flask.request.method == "DELETE" else shop.notes.get)(number)}


def _application(shop):
    app = flask.Flask("shop")
    app.secret_key = "test"
    app.config["SESSION_COOKIE_SECURE"] = True

    @app.before_request
    def guard():
        request = flask.request
        if shop.broken and request.path.endswith(shop.broken):
            return f"no stock for {request.path}, session {request.cookies.get('session')}", 500
        if request.path.startswith("/api/") and request.headers.get("Authorization") != "Bearer static-token-1":
            return "", 401
        return ("", 401) if request.path.startswith("/carts") and "user" not in flask.session else None

    _add_pages(app, shop)
    _add_api(app, shop)
    return app


@contextlib.contextmanager
def running_shop(folder):
    """Start the shop. ``cert.pem`` in its folder is its CA, and with ``key.pem`` a client certificate."""
    binary, ports = program("nginx", "/usr/sbin/nginx"), {"port": free_port(), "login_port": free_port()}
    shop = Shop(*(f"https://127.0.0.1:{port}" for port in ports.values()), folder)
    certificate(folder, days=90, hosts=("127.0.0.1",))
    (folder / "catalogue.pdf").write_bytes(bytes(2_000_000))
    server = make_server("127.0.0.1", 0, _application(shop), threaded=True)
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    (folder / "nginx.conf").write_text(NGINX.format(folder=folder, app_port=server.port, **ports))
    nginx = subprocess.Popen([binary, "-e", folder / "error.log", "-c", folder / "nginx.conf"])
    try:
        while not _is_listening(ports["login_port"]):
            assert nginx.poll() is None, (folder / "error.log").read_text()
            time.sleep(0.02)
        yield shop
    finally:
        end(nginx)
        server.shutdown()
        server.server_close()


def _is_listening(port):
    with socket.socket() as sock:
        return sock.connect_ex(("127.0.0.1", port)) == 0
