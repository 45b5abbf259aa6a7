"""How many pages do ordinary weeks bring, and how late? fivenines beside other monitors' rules, in virtual time.

``python -m benchmarks.noise [WORLDS.json] [--page-after 45s]`` prints each message that a person would get as a line
of JSON, and a table of scores on standard error. Without a file, it generates two worlds of six weeks.
"""

import argparse
import json
import sys
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path

from benchmarks.figures import Result
from benchmarks.noise_peers import GATUS, PEERS
from benchmarks.noise_worlds import History, Score, generate_world, parse_worlds, score
from fivenines.config import ConfigError
from tests.simulated_monitor.faults import Message
from tests.simulated_monitor.scenario import Scenario
from tests.simulated_monitor.world import simulate

SEEDS = (0, 1)
VARIANTS: tuple[dict[str, str], ...] = ({}, {"page_after": "45s"}, {"page_after": "2m"})


def replay(world: History, settings: dict[str, str]) -> list[Message]:
    """Return the messages that fivenines sends when every service has these settings."""
    scenario = Scenario(services=(settings,) * world.services, seconds=world.seconds, faults=world.faults)
    return simulate(scenario, fast=True).messages


def score_peers(worlds: Sequence[History]) -> dict[str, Score]:
    """Replay and score the other monitors' rules."""
    return {peer.name: score(worlds, [peer.replay(world) for world in worlds]) for peer in PEERS}


def rule_name(settings: Mapping[str, str]) -> str:
    """Return the table's name for fivenines with these settings."""
    return ", ".join(["fivenines", *(f"{key}: {value}" for key, value in settings.items())])


def format_table(scores: Mapping[str, Score]) -> str:
    """Return one line for each rule."""
    width = max(map(len, scores))
    lines = [
        f"{'rule':<{width}}  pages/week  over in 1 min  messages/week  median delay    missed  resolved while down"
    ]
    lines += [
        f"{name:<{width}}{row.pages:>12.1f}{row.useless:>15.2f}{row.messages:>15.1f}{row.median_delay_seconds:>12.1f} s"
        f"{f'{row.missed} of {row.outages}':>10}{row.resolved_while_down:>21}"
        for name, row in scores.items()
    ]
    return "\n".join(lines)


def run() -> Result:
    """Score three values of ``page_after`` on generated worlds. The ratio is that of the median delays."""
    worlds = [generate_world(seed) for seed in SEEDS]
    scores = score_peers(worlds)
    for settings in VARIANTS:
        scores[rule_name(settings)] = score(worlds, [replay(world, settings) for world in worlds])
    return Result(
        name="noise",
        figures={f"{name}: {key}": value for name, row in scores.items() for key, value in asdict(row).items()},
        ratio=scores[GATUS.name].median_delay_seconds / scores[rule_name(VARIANTS[-1])].median_delay_seconds,
        against="the rule of Gatus (median delay of a page, with page_after: 2m)",
        table=format_table(scores),
    )


def main(arguments: Sequence[str]) -> None:
    """Run the command line. A bad file or setting ends it with exit status 2."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.noise", description=__doc__)
    parser.add_argument("worlds", nargs="?", type=Path, help="a JSON list of {services, seconds, faults}")
    parser.add_argument("--page-after", metavar="DURATION", help="every service's page_after, such as 45s")
    parser.add_argument("--within", metavar="DURATION", help="every check's timeout; fivenines watch writes 10s")
    options = parser.parse_args(arguments)
    settings = {key: value for key in ("page_after", "within") if (value := getattr(options, key)) is not None}
    try:
        Scenario(services=(settings,), seconds=0).config()
        worlds = parse_worlds(options.worlds.read_text("utf-8")) if options.worlds else list(map(generate_world, SEEDS))
    except (OSError, ValueError, ConfigError) as error:
        parser.error(str(error))
    messages = [replay(world, settings) for world in worlds]
    for number, sent in enumerate(messages):
        for message in sent:
            at = round(message.at, 3)
            print(json.dumps({"world": number, "at": at, "kind": message.kind, "services": message.services}))
    print(format_table(score_peers(worlds) | {rule_name(settings): score(worlds, messages)}), file=sys.stderr)


if __name__ == "__main__":
    main(sys.argv[1:])
