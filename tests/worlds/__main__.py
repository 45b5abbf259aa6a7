"""Play worlds and check the promises of paging. The exit status is 1 if one is broken."""

import argparse
import sys

from tests.worlds.play import play
from tests.worlds.search import HEALTHY_TWINS, PROMISES, TEAMS, TWINS, Trial, search, story
from tests.worlds.stories import tell


def main() -> int:
    parser = argparse.ArgumentParser("python -m tests.worlds", description=__doc__)
    parser.add_argument("--seeds", type=int, default=100, help="how many seeds to play")
    parser.add_argument("--first", type=int, default=0, help="the first of them")
    parser.add_argument("--seconds", type=float, default=float("inf"), help="start no seed after this time")
    parser.add_argument("--jobs", type=int, default=2, help="the number of processes")
    parser.add_argument("--seed", type=int, help="tell this seed's whole story, and a short one for each broken rule")
    parser.add_argument("--twins", action="store_true", help="compare each world with and without reloads of others")
    parser.add_argument("--healthy-twins", action="store_true", help="compare downtime with further healthy checks")
    parser.add_argument("--teams", action="store_true", help="play small worlds about escalations and hours")
    options = parser.parse_args()
    trial = TWINS if options.twins else HEALTHY_TWINS if options.healthy_twins else PROMISES
    trial = TEAMS if options.teams else trial
    return _search(options, trial) if options.seed is None else _tell(options.seed, trial)


def _tell(seed: int, trial: Trial) -> int:
    record = play(trial.generate(seed))
    violations = trial.judge(record)
    _say(tell(record, violations, most=None))
    for violation in {each.rule: each for each in reversed(violations)}.values():
        _say(f"\n{story(seed, violation, trial)}")
    return int(bool(violations))


def _search(options: argparse.Namespace, trial: Trial) -> int:
    """List the seeds that fail, and tell the story of the first."""
    seeds, played, failed = range(options.first, options.first + options.seeds), 0, []
    for seed, violations in search(seeds, trial, jobs=options.jobs, seconds=options.seconds):
        played += 1
        if violations:
            failed.append((seed, violations[0]))
            _say(f"seed {seed}: {', '.join(dict.fromkeys(each.rule for each in violations))}")
    if failed:
        _say(f"\n{story(*failed[0], trial)}\n")
    _say(f"{played} seeds, of which {len(failed)} broke a promise")
    return int(bool(failed))


def _say(text: str) -> None:
    print(text, flush=True)


if __name__ == "__main__":
    sys.exit(main())
