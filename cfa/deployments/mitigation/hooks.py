"""Call a mitigation hook, by running its command or posting to its URL (shell).

Both receive one JSON object and have a timeout. A command is never run through a shell.
"""

import asyncio
import contextlib
import json
import os
from typing import Any, Literal

import aiohttp

from cfa.config.mitigation import Hook
from fivenines_core.io.http_client import http_session, read_start
from fivenines_core.io.secret_file import read_token

type Verb = Literal["do", "check", "undo"]
MAX_OUTPUT_BYTES = 4096
NOT_YET_STATUS = 1
"""Exit status of a ``check`` that means "not healthy yet"; over HTTP it is 409. Other non-success is an error."""
_INHERITED_VARIABLES = ("PATH", "HOME", "LANG", "TZ", "TMPDIR")


class HookFailed(Exception):
    """The hook could not be run or reported an error. The message gives the reason."""


async def call(hook: Hook, verb: Verb, body: dict[str, Any]) -> bool:
    """Call a hook. Return True on success, or False if a ``check`` is not healthy yet. Raises :class:`HookFailed`."""
    payload = json.dumps({"verb": verb, "hook": hook.name, **body}).encode()
    try:
        async with asyncio.timeout(hook.timeout_seconds):
            return await (_run_command(hook, verb, payload) if hook.command else _post(hook, verb, payload))
    except TimeoutError as error:
        raise HookFailed(f"{hook.name} did not {verb} within {hook.timeout_seconds:g} s") from error
    except OSError as error:
        raise HookFailed(f"{hook.name}: {error.strerror or error}") from error


async def _run_command(hook: Hook, verb: Verb, payload: bytes) -> bool:
    """Run the hook's command with a minimal environment, and kill it and its children on timeout."""
    environment = {name: os.environ[name] for name in _INHERITED_VARIABLES if name in os.environ}
    process = await asyncio.create_subprocess_exec(
        *hook.command,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.DEVNULL,
        stderr=asyncio.subprocess.PIPE,
        env=environment | {"FIVENINES_VERB": verb, "FIVENINES_HOOK": hook.name},
        start_new_session=True,
    )
    try:
        stderr = await _communicate(process, payload)
        status = await process.wait()
    finally:
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, 9)
            await process.wait()
    if status == 0:
        return True
    if verb == "check" and status == NOT_YET_STATUS:
        return False
    raise HookFailed(f"{hook.name} ended with status {status}: {stderr.decode(errors='replace').strip()[:300]}")


async def _communicate(process: asyncio.subprocess.Process, payload: bytes) -> bytes:
    """Write the payload to the process and drain its standard error, returning only the beginning."""
    assert process.stdin is not None
    assert process.stderr is not None
    with contextlib.suppress(BrokenPipeError, ConnectionResetError):
        process.stdin.write(payload)
        await process.stdin.drain()
    process.stdin.close()
    output = b""
    while chunk := await process.stderr.read(MAX_OUTPUT_BYTES):
        output = (output + chunk)[:MAX_OUTPUT_BYTES]
    return output


async def _post(hook: Hook, verb: Verb, payload: bytes) -> bool:
    headers = {"Content-Type": "application/json"}
    if hook.token_file is not None:
        headers["Authorization"] = f"Bearer {read_token(hook.token_file)}"
    connector = None if hook.socket is None else aiohttp.UnixConnector(str(hook.socket))
    try:
        async with (
            http_session(connector=connector, timeout=aiohttp.ClientTimeout(total=None)) as session,
            session.post(hook.url, data=payload, headers=headers, allow_redirects=False) as response,
        ):
            if response.status < 300:
                return True
            if verb == "check" and response.status == 409:
                return False
            text = (await read_start(response, MAX_OUTPUT_BYTES)).decode(errors="replace")
            raise HookFailed(f"{hook.name} answered {response.status}: {text.strip()[:300]}")
    except aiohttp.ClientError as error:
        raise HookFailed(f"{hook.name}: {error}") from error
