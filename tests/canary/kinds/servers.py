"""Real PostgreSQL and Redis servers for tests."""

import contextlib
import os
import shutil
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from tests.canary.kinds.connecting import issue, started
from tests.dashboards.peers import program
from tests.ports import free_port

PASSWORD = "open/sesame@1"


@dataclass
class Postgres:
    """A server with the database ``shop``, the user ``monitor``, and a certificate for localhost."""

    port: int
    folder: Path

    def sql(self, statements, database="shop"):
        """Run statements as the superuser, and return the output."""
        command = [_postgres_program("psql"), "-XAtq", "-h", self.folder, "-p", str(self.port), "-U", "postgres"]
        return subprocess.check_output([*command, "-d", database, "-c", statements], text=True).strip()


def _postgres_program(name):
    return program(*map(str, sorted(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))), name)


@contextlib.contextmanager
def postgres_server(access_rules=""):
    with tempfile.TemporaryDirectory() as name:  # pytest's folders are closed to other users
        folder, port, user = Path(name), free_port(), "nobody" if os.geteuid() == 0 else None
        issued = issue(folder, "db", issue(folder, "ca"))
        issued.key_file.chmod(0o600)
        for path in (folder, issued.key_file) if user else ():
            shutil.chown(path, user)
        create = [
            _postgres_program("initdb"),
            "-N",
            "-A",
            "trust",
            "--auth-host=scram-sha-256",
            "-U",
            "postgres",
            "data",
        ]
        subprocess.run(create, cwd=folder, user=user, check=True, capture_output=True)
        rules = folder / "data/pg_hba.conf"
        rules.write_text(access_rules + rules.read_text())
        tls = ["--ssl=on", f"--ssl_cert_file={issued.file}", f"--ssl_key_file={issued.key_file}"]
        start = [_postgres_program("postgres"), "-D", "data", "-F", "-h", "127.0.0.1", "-p", str(port), "-k", folder]
        with started([*start, *tls], port, cwd=folder, user=user):
            while subprocess.run(
                [_postgres_program("pg_isready"), "-qh", folder, "-p", str(port)], check=False
            ).returncode:
                time.sleep(0.02)
            server = Postgres(port, folder)
            server.sql("CREATE DATABASE shop", "postgres")
            server.sql(f"CREATE USER monitor PASSWORD '{PASSWORD}'; GRANT CREATE ON SCHEMA public TO monitor")
            yield server


def redis_server(folder, port, *options):
    command = [program("redis-server"), "--bind", "127.0.0.1", "--port", str(port), "--save", "", *map(str, options)]
    return started(command, port, cwd=folder)
