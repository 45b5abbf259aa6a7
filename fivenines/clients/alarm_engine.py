"""A client of the alarm engine's API: what commands ask, and what operators do (shell)."""

import contextlib
import http.client
import json
import urllib.error
import urllib.parse
import urllib.request
from typing import Any, Self

from cfa.config import CfaConfig
from dashboards.console.banner import JUST_CLOSED_SECONDS
from fivenines_core.io.secret_file import token_in

MAX_ANSWER_BYTES = 64 * 1024 * 1024


class Unreachable(Exception):
    """The alarm engine does not answer; the text says where, and what to do."""


class NotDone(Exception):
    """The alarm engine refuses; the text is its reason."""


class JudgementClient:
    """``base_url`` is the alarm engine's, e.g. ``http://127.0.0.1:8082``; ``token`` is the operators'."""

    def __init__(self, base_url: str, timeout_seconds: float = 3.0, token: str | None = None) -> None:
        self._base_url = (base_url if "://" in base_url else f"http://{base_url}").rstrip("/")
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._timeout_seconds = timeout_seconds
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    @classmethod
    def of(
        cls, settings: CfaConfig, url: str | None = None, token: str | None = None, timeout_seconds: float = 3.0
    ) -> Self:
        """A client of the configured alarm engine. Without ``token`` it shows the weakest one that this user can read."""
        for file in (settings.read_token_file, settings.operator_token_file):
            if token is None and file is not None:
                with contextlib.suppress(OSError, ValueError):
                    token = token_in(file)
        return cls(url or f"http://{settings.host}:{settings.port}", timeout_seconds, token)

    def status(self) -> dict[str, Any]:
        """``GET /v1/status``."""
        status = self._get("/v1/status")
        if "at" not in status and (pair := status.get("delivery", {}).get("pair")):
            raise Unreachable(
                f"The alarm engine {pair['name']} is the standby; the active one is {pair['holder'] or 'not chosen yet'}. "
                "Run this on its machine, or pass its URL with --cfa."
            )
        return status

    def incidents(self, state: str = "all", since: float | None = None) -> list[dict[str, Any]]:
        """``GET /v1/incidents``, newest first."""
        query = {"state": state} | ({"since": f"{since:.3f}"} if since is not None else {})
        found: list[dict[str, Any]] = self._get(f"/v1/incidents?{urllib.parse.urlencode(query)}")["incidents"]
        return found

    def search(self, query: dict[str, str | int]) -> dict[str, Any]:
        """``GET /v1/incidents`` with filters: ``incidents`` and their ``total``."""
        return self._get(f"/v1/incidents?{urllib.parse.urlencode(query)}")

    def services(self) -> dict[str, Any]:
        """``GET /v1/services``: the worst of them."""
        return self._get("/v1/services")

    def service(self, name: str) -> dict[str, Any]:
        """``GET /v1/services/NAME``; raises :class:`NotDone` when there is none."""
        return self._get(f"/v1/services/{urllib.parse.quote(name, safe='')}")

    def gate(self, query: dict[str, Any]) -> dict[str, Any]:
        """``GET /v1/gate``; raises :class:`NotDone` when the question is wrong."""
        return self._get(f"/v1/gate?{urllib.parse.urlencode(query)}")

    def now(self) -> tuple[dict[str, Any], list[dict[str, Any]]]:
        """The status, and the incidents that are open or closed within the minute that it speaks of."""
        status = self.status()
        return status, self.incidents("all", status["at"] - JUST_CLOSED_SECONDS)

    def pages(self, since: float) -> list[dict[str, Any]]:
        """``GET /v1/pages``."""
        found: list[dict[str, Any]] = self._get(f"/v1/pages?since={since:.3f}")["pages"]
        return found

    def mitigations(self) -> list[dict[str, Any]]:
        """What was done about incidents by itself: the actions of ``GET /v1/mitigations``, newest first."""
        found: list[dict[str, Any]] = self.mitigation()["actions"]
        return found

    def mitigation(self) -> dict[str, Any]:
        """``GET /v1/mitigations``."""
        return self._get("/v1/mitigations")

    def fire_drills(self) -> dict[str, Any]:
        """``GET /v1/fire-drills``."""
        return self._get("/v1/fire-drills")

    def begin_fire_drill(self, by: str) -> dict[str, Any]:
        """A test page now; raises :class:`NotDone` while a real one is open."""
        return self._ask("POST", "/v1/fire-drills", {"by": by})

    def incident(self, name: str) -> dict[str, Any]:
        """``GET /v1/incidents/ID``; raises :class:`NotDone` when there is none."""
        return self._get(f"/v1/incidents/{urllib.parse.quote(name, safe='')}")

    def tables(self, order: str, limit: int) -> dict[str, Any]:
        """``GET /v1/tables``; raises :class:`NotDone` when no counters are judged."""
        return self._get(f"/v1/tables?{urllib.parse.urlencode({'order': order, 'limit': limit})}")

    def table(self, name: str) -> dict[str, Any]:
        """``GET /v1/tables/NAME``."""
        return self._get(f"/v1/tables/{urllib.parse.quote(name, safe='')}")

    def about(self, name: str, kind: str, by: str, text: str) -> dict[str, Any]:
        """Acknowledges, notes or resolves an incident; the incident as it is then."""
        path = f"/v1/incidents/{urllib.parse.quote(name, safe='')}/{kind}"
        return self._ask("POST", path, {"by": by, "text": text})

    def mutes(self, kind: str, *, everything: bool) -> list[dict[str, Any]]:
        """``GET /v1/silences`` or ``/v1/maintenance``."""
        found: list[dict[str, Any]] = self._get(f"/v1/{kind}?state={'all' if everything else 'active'}")[kind]
        return found

    def mute(self, kind: str, wanted: dict[str, Any]) -> dict[str, Any]:
        """A new silence or maintenance window."""
        return self._ask("POST", f"/v1/{kind}", wanted)

    def expire(self, kind: str, name: str, by: str) -> dict[str, Any]:
        """Ends one now."""
        query = urllib.parse.urlencode({"by": by})
        return self._ask("DELETE", f"/v1/{kind}/{urllib.parse.quote(name, safe='')}?{query}")

    def _get(self, path: str) -> dict[str, Any]:
        return self._ask("GET", path)

    def _ask(self, method: str, path: str, value: dict[str, Any] | None = None) -> dict[str, Any]:
        if "@" in self._base_url:
            raise Unreachable("The alarm engine takes no user or password in its URL. Set cfa.read_token_file instead.")
        # urllib writes headers as Latin-1; every other part sends and compares a token as UTF-8.
        headers = {name: text.encode().decode("latin-1") for name, text in self.headers.items()}
        if value is not None:
            headers["Content-Type"] = "application/json"
        body = None if value is None else json.dumps(value).encode()
        request = urllib.request.Request(self._base_url + path, body, headers, method=method)  # noqa: S310 -- the alarm engine's own address
        try:
            with self._opener.open(request, timeout=self._timeout_seconds) as answer:
                found: dict[str, Any] = json.loads(answer.read(MAX_ANSWER_BYTES))
                return found
        except urllib.error.HTTPError as error:
            if error.code == 401 and method == "GET":
                raise Unreachable(
                    f"The alarm engine at {self._base_url} needs its read token. Set cfa.read_token_file to a file that you can read."
                ) from error
            raise NotDone(_reason(error)) from error
        except (http.client.HTTPException, OSError, ValueError) as error:
            reason = getattr(error, "reason", error)
            raise Unreachable(
                f"Cannot reach the alarm engine at {self._base_url} ({reason}). Start `fivenines cfa run` or pass --cfa."
            ) from error


def _reason(error: urllib.error.HTTPError) -> str:
    """The reason of a refusal, and what helps."""
    try:
        said = json.loads(error.read(MAX_ANSWER_BYTES))
        reason = str(said.get("detail") or said.get("error"))
    except (ValueError, AttributeError, OSError):
        reason = f"HTTP {error.code}"
    if error.code == 401:
        reason += "; the token is the content of cfa.operator_token_file (give the configuration with --config)"
    return reason
