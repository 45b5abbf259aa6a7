"""Store users, the hashes of their sign-in links and sessions, and the key that signs links (shell)."""

import secrets
import sqlite3
from typing import Literal

from cfa.state.secret_keys import read_or_make_key
from fivenines_core.model.secret_digest import secret_digest
from fivenines_core.wire.people import Role, User

SCHEMA = """
CREATE TABLE IF NOT EXISTS users (name TEXT PRIMARY KEY COLLATE NOCASE, role TEXT NOT NULL, seen_at REAL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS credentials (
    hash TEXT PRIMARY KEY, kind TEXT NOT NULL, name TEXT NOT NULL COLLATE NOCASE, expires_at REAL NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS signing_keys (key TEXT PRIMARY KEY) WITHOUT ROWID;
"""
LINK_SECONDS = 86_400.0
IDLE_SECONDS = 30 * 86_400.0
"""A session ends once it has not been used for this long."""
SEEN_STEP_SECONDS = 60.0
"""A session in use is renewed this seldom, because an open console asks every second."""

type LinkProblem = Literal["unknown", "used", "expired"]


class PeopleRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase` for people. Call it on the database's thread."""

    _db: sqlite3.Connection

    def users(self) -> list[User]:
        """Return all users by name."""
        return [User(*row) for row in self._db.execute("SELECT name, role, seen_at FROM users ORDER BY name")]

    def add_user(self, name: str, role: Role | None, now: float) -> tuple[User, str]:
        """Return a user and a new sign-in link. Without ``role``, a new user is an operator, and a known one unchanged."""
        self._db.execute("DELETE FROM credentials WHERE expires_at < ?", (now - IDLE_SECONDS,))
        self._db.execute("INSERT OR IGNORE INTO users VALUES (?, ?, NULL)", (name, role or "operator"))
        self._db.execute("UPDATE users SET role = COALESCE(?, role) WHERE name = ?", (role, name))
        user = User(*self._db.execute("SELECT name, role, seen_at FROM users WHERE name = ?", (name,)).fetchone())
        return user, self._issue("link", user.name, now + LINK_SECONDS)

    def remove_user(self, name: str) -> bool:
        """Remove a user with all links and sessions, and return whether there was one."""
        self._db.execute("DELETE FROM credentials WHERE name = ?", (name,))
        return self._db.execute("DELETE FROM users WHERE name = ?", (name,)).rowcount > 0

    def open_link(self, link: str, now: float, *, confirm: bool) -> tuple[User, str] | LinkProblem:
        """Return a sign-in link's user. With ``confirm``, use it up, and return a new session too."""
        kind, expires_at, user = self._look_up(link)
        if user is None or kind == "session":
            return "unknown"
        if kind == "used":
            return "used"
        if expires_at <= now:
            return "expired"
        if not confirm:
            return user, ""
        self._db.execute("UPDATE credentials SET kind = 'used' WHERE hash = ?", (secret_digest(link),))
        self._db.execute("UPDATE users SET seen_at = ? WHERE name = ?", (now, user.name))
        return user, self._issue("session", user.name, now + IDLE_SECONDS)

    def use_session(self, session: str, now: float) -> User | None:
        """Renew a session and return its user, or None if it has ended."""
        kind, expires_at, user = self._look_up(session)
        if user is None or kind != "session" or expires_at <= now:
            return None
        seconds_since_renewal = now + IDLE_SECONDS - expires_at  # negative if the clock was set back
        if abs(seconds_since_renewal) >= SEEN_STEP_SECONDS:
            self._db.execute(
                "UPDATE credentials SET expires_at = ? WHERE hash = ?", (now + IDLE_SECONDS, secret_digest(session))
            )
            self._db.execute("UPDATE users SET seen_at = ? WHERE name = ?", (now, user.name))
        return user

    def end_session(self, session: str) -> None:
        """Sign a browser out."""
        self._db.execute("DELETE FROM credentials WHERE hash = ? AND kind = 'session'", (secret_digest(session),))

    def signing_key(self) -> str:
        """Return the key for acknowledgement links, which is made at first use."""
        return read_or_make_key(self._db, "signing_keys")

    def _end_all_access(self) -> None:
        self._db.execute("DELETE FROM credentials")
        self._db.execute("DELETE FROM signing_keys")

    def _issue(self, kind: str, name: str, expires_at: float) -> str:
        secret = secrets.token_hex(24)
        self._db.execute("INSERT INTO credentials VALUES (?, ?, ?, ?)", (secret_digest(secret), kind, name, expires_at))
        return secret

    def _look_up(self, secret: str) -> tuple[str, float, User | None]:
        """Return a secret's kind (``link``, ``used`` or ``session``), expiry and user. An unknown one has no user."""
        query = "SELECT kind, expires_at, name, role, seen_at FROM credentials JOIN users USING (name) WHERE hash = ?"
        row = self._db.execute(query, (secret_digest(secret),)).fetchone()
        if row is None:
            return "", 0.0, None
        kind, expires_at, name, role, seen_at = row
        return kind, expires_at, User(name, role, seen_at)
