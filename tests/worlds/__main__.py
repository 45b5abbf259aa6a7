"""Play worlds and check the promises of paging. The exit status is 1 if one is broken."""

import argparse
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from tests.worlds.ci_seeds import CI_MISSING_SEEDS, CI_ORDINARY_SEEDS, CI_SHARDS, CI_TRAFFIC_SEEDS, CI_WRITERS_SEEDS
from tests.worlds.coverage import RULES, cheapest_cover, choose_shards, situations, worlds_by_rule
from tests.worlds.playing.play import play
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.oracle import Verdict, examine
from tests.worlds.saving import SavedWorld, load, read, save, saved_names, what_breaks
from tests.worlds.search import (
    MISSING,
    ORDINARY,
    PROMISES,
    TRAFFIC,
    TRIALS,
    WRITERS,
    Trial,
    collect_garbage_rarely,
    command_for,
    search,
    story,
)
from tests.worlds.sharpness import measure
from tests.worlds.stories import shrink, tell
from tests.worlds.traffic.oracle import TRAFFIC_RULES, examine_traffic


def main() -> int:
    options = _parse_arguments()
    trial = TRIALS[options.trial]
    seeds = range(options.first, options.first + options.seeds)
    collect_garbage_rarely()
    if options.ci:
        return _play_as_ci(options.jobs)
    if options.saved:
        return _tell_saved(load(options.saved))
    if options.file:
        return _tell_saved(read(options.file))
    if options.save:
        return _save(options.seed, trial, options.save)
    if options.seed is not None:
        return _tell(options.seed, trial)
    if options.measure:
        return _measure_traffic(seeds) if trial is TRAFFIC else _measure(seeds)
    if options.choose:
        return _choose_traffic(seeds) if trial is TRAFFIC else _choose(seeds)
    return _search(seeds, trial, options.jobs)


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("python -m tests.worlds", description=__doc__)
    parser.add_argument("--seeds", type=int, default=100, help="how many seeds to play")
    parser.add_argument("--first", type=int, default=0, help="the first of them")
    parser.add_argument("--jobs", type=int, default=2, help="the number of processes")
    parser.add_argument("--seed", type=int, help="tell this seed's whole story, and a short one for each broken rule")
    parser.add_argument("--save", metavar="NAME", help="shrink the world of --seed, and keep it as saved/NAME.yaml")
    parser.add_argument("--saved", metavar="NAME", choices=saved_names(), help="tell a saved world's story")
    parser.add_argument("--file", type=Path, help="tell the story of a world in a file outside saved/")
    parser.add_argument("--ci", action="store_true", help="play exactly CI's worlds, and stop at the first broken rule")
    parser.add_argument("--measure", action="store_true", help="count tested rules, allowances and noticed damage")
    parser.add_argument("--choose", action="store_true", help="choose CI's seeds from among these")
    trials = {
        "twins": "compare each world with and without reloads of other services",
        "healthy-twins": "compare downtime with and without further healthy checks",
        "teams": "play small worlds about escalations and hours",
        "shared": "play incidents in which two teams acknowledge, resolve and silence their own services",
        "traffic": "play worlds in which servers and clients count real requests",
        "traffic-twins": "compare each of those with twins that have more or fewer sources",
        "fault-twins": "play a fault alone, and again behind an earlier, unrelated one",
        "writers": "play logs and pushed metrics from several writers, and compare with one punctual writer",
        "missing": "play refusals, stops, crashes and silent writers, and the harmless events that resemble them",
        "ordinary": "play a dead host, a growing overload, locked-out tenants and a caller over its quota",
        "slow": "play slow requests, alone and around outages",
        "scripts": "play the manual's sentences about traffic, each with the messages that it promises",
        "long-scripts": "play those that take between half an hour and a day",
    }
    for name, text in trials.items():
        parser.add_argument(f"--{name}", dest="trial", action="store_const", const=name, help=text)
    parser.set_defaults(trial=PROMISES.name)
    options = parser.parse_args()
    if options.save and options.seed is None:
        parser.error("--save needs --seed")
    return options


def _search(seeds: Sequence[int], trial: Trial, jobs: int) -> int:
    """List the seeds that fail, and tell the story of the first."""
    failed = []
    for seed, violations in search(seeds, trial, jobs=jobs):
        if violations:
            failed.append((seed, violations[0]))
            _say(f"seed {seed}: {', '.join(what_breaks(violations))}")
    if failed:
        _say(f"\n{story(*failed[0], trial)}\n")
    _say(f"{len(seeds)} seeds, of which {len(failed)} broke a promise")
    return int(bool(failed))


def _play_as_ci(jobs: int) -> int:
    seeds = [seed for shard in CI_SHARDS for seed in shard]
    by_trial = {
        PROMISES: seeds,
        TRAFFIC: CI_TRAFFIC_SEEDS,
        WRITERS: CI_WRITERS_SEEDS,
        MISSING: CI_MISSING_SEEDS,
        ORDINARY: CI_ORDINARY_SEEDS,
    }
    for trial, chosen in by_trial.items():
        for seed, violations in search(chosen, trial, jobs=jobs):
            if violations:
                _say(f"seed {seed} breaks {violations[0].rule}: {violations[0].text}\nsee: {command_for(seed, trial)}")
                return 1
    for name in saved_names():
        saved = load(name)
        violations = TRIALS[saved.trial].judge(play(saved.world))
        if what_breaks(violations) != saved.breaks:
            found, expected = (", ".join(each) or "nothing" for each in (what_breaks(violations), saved.breaks))
            _say(f"{name} breaks {found} instead of {expected}\nsee: python -m tests.worlds --saved {name}")
            return 1
    played = sum(map(len, by_trial.values()))
    _say(f"{played} seeds and {len(saved_names())} saved worlds, of which none broke a promise")
    return 0


def _tell(seed: int, trial: Trial) -> int:
    record = play(trial.generate(seed))
    violations = trial.judge(record)
    _say(tell(record, violations, most=None))
    first_by_rule = {each.rule: each for each in reversed(violations)}
    if not record.world.script:  # it cannot be shrunk, so there is no shorter story
        for violation in first_by_rule.values():
            _say(f"\n{story(seed, violation, trial)}")
    return int(bool(first_by_rule))


def _tell_saved(saved: SavedWorld) -> int:
    record = play(saved.world)
    violations = TRIALS[saved.trial].judge(record)
    _say(f"{saved.about}\n{tell(record, violations, most=None)}")
    return int(what_breaks(violations) != saved.breaks)


def _save(seed: int, trial: Trial, name: str) -> int:
    record = play(trial.generate(seed))
    violations = trial.judge(record)
    if violations:
        record, _ = shrink(record.world, violations[0], trial.judge)
    saved = SavedWorld("Say here what happens.", record.world, trial.name, what_breaks(trial.judge(record)))
    _say(f"wrote {save(name, saved)}")
    return 0


def _measure(seeds: Sequence[int]) -> int:
    records = [play(PROMISES.generate(seed)) for seed in seeds]
    _count_uses([examine(record) for record in records], RULES)
    _say("\nThe oracle notices so much damage:")
    for name, score in measure(records).items():
        _say(f"{score.noticed:6} of {score.done:<5} {name}")
    return 0


def _measure_traffic(seeds: Sequence[int]) -> int:
    _count_uses([examine_traffic(play(TRAFFIC.generate(seed))) for seed in seeds], TRAFFIC_RULES)
    return 0


def _count_uses(verdicts: list[Verdict], rules: Sequence[str]) -> None:
    _say(f"Of {len(verdicts)} worlds, so many test each rule:")
    for rule, count in worlds_by_rule(verdicts, rules).most_common():
        _say(f"{count:6}  {rule}")
    _say("\nSo many use each allowance, apart from the fixed margins:")
    for allowance in Allowance:
        if not allowance.seconds:
            _say(f"{sum(allowance in verdict.allowed for verdict in verdicts):6}  {allowance.reason}")


def _choose(seeds: Sequence[int]) -> int:
    found, costs = {}, {}
    for seed in seeds:
        began = time.process_time()
        record = play(PROMISES.generate(seed))
        costs[seed] = time.process_time() - began
        found[seed] = situations(record, examine(record))
    _say(f"For ci_seeds.py: {choose_shards(found, costs, size=len(CI_SHARDS[0]))}")
    return 0


def _choose_traffic(seeds: Sequence[int]) -> int:
    rules, costs = {}, {}
    for seed in seeds:
        began = time.process_time()
        rules[seed] = set(examine_traffic(play(TRAFFIC.generate(seed))).tested)
        costs[seed] = time.process_time() - began
    _say(f"For ci_seeds.py: {cheapest_cover(rules, costs)}")
    return 0


def _say(text: str) -> None:
    print(text, flush=True)


if __name__ == "__main__":
    sys.exit(main())
