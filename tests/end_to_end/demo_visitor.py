"""What a visitor does in the console of a demo that runs on its default ports."""

import re
import time
from pathlib import Path
from urllib.request import Request, urlopen

from fivenines.practice.demo.buttons import SLOW_FAULT_SECONDS
from fivenines.practice.demo.sent_messages import SentMessage, sent_since
from tests.end_to_end.polling import eventually

CONSOLE = "http://127.0.0.1:8080"


def read(path: str) -> str:
    with urlopen(CONSOLE + path, timeout=120) as response:
        return response.read().decode()


def enabled_buttons() -> list[str]:
    """Return the names of the drills that can be started, in the panel's order."""
    buttons = re.findall(r'<button data-post="demo/drills/(\w+)"([^>]*)>', read("/"))
    return [name for name, attributes in buttons if "disabled" not in attributes]


def press(button: str) -> None:
    urlopen(Request(f"{CONSOLE}/demo/drills/{button}", method="POST", headers={"Origin": CONSOLE}), timeout=60).close()


def sent(folder: Path, kind: str, since: float = 0.0) -> list[SentMessage]:
    """Return the messages of a kind, such as PAGE."""
    messages = sent_since(folder / ".fivenines/cfa/pages.log", since)
    return [message for message in messages if message.first_line.startswith(kind)]


def pages_of_drill(folder: Path, button: str) -> list[str]:
    """Press a button, wait until the next can be pressed, and return the text of each page in between."""
    pressed_at = time.time()
    press(button)
    eventually(lambda: sent(folder, "PAGE", pressed_at), lambda: f"{button} did not page", SLOW_FAULT_SECONDS)
    eventually(enabled_buttons, lambda: f"the incident of {button} did not resolve", SLOW_FAULT_SECONDS)
    return ["\n".join([page.first_line, *page.lines]) for page in sent(folder, "PAGE", pressed_at)]
