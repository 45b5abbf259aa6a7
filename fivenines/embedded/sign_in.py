"""Find what the settings lack for signing in to the console (pure)."""

from collections.abc import Collection, Iterator

from fivenines.config import Config
from fivenines_core.model.listening import is_loopback


def missing_tokens(config: Config, sections: Collection[str]) -> Iterator[str]:
    """Yield a line for each token that ``up`` would fill in, and that these components lack when they run alone."""
    cfa, console, login = config.cfa, config.console, config.console.login
    # Each entry has the console's setting that needs a token, the token's key, its file if set, and the file's content.
    needs = []
    if console.private:
        needs += [
            ("private", "cfa.read_token_file", cfa.read_token_file, "a random secret"),
            ("private", "console.cfa_token_file", console.cfa_token_file, "the token of cfa.read_token_file"),
        ]
    if login:
        needs += [("login", "console.login.token_file", login.token_file, "the token of cfa.operator_token_file")]
    if login or console.private:
        needs += [
            ("login" if login else "private", "cfa.operator_token_file", cfa.operator_token_file, "a random secret")
        ]
    for setting, key, file, content in needs:
        if file is None and key.partition(".")[0] in sections:
            yield f"console.{setting} needs {key}, which only `fivenines up` fills in. Name a file with {content}."


def open_console_warnings(config: Config) -> Iterator[str]:
    """Yield a warning if other machines can read the console without signing in."""
    console = config.console
    if not (is_loopback(console.host) or console.private or console.read_token_file):
        yield (
            f"the console listens on {console.host}, and anyone who reaches it can read it without a sign-in. "
            "Set console.private: true, and run: fivenines users add NAME"
        )
