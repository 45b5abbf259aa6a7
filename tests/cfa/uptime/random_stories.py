"""Compare the figure with the truth in random stories: ``python -m tests.cfa.uptime.random_stories FIRST STOP``.

With ``--surges`` at the end, the stories also have bursts and overload.
"""

import asyncio
import random
import sys

import numpy as np

from tests.cfa.uptime.true_story import PER_SECOND, Fault, TrueStory

SECONDS = 1_500


def played(seed: int, *, has_surges: bool = False) -> TrueStory:
    """Return a story with background errors and up to three faults, which may overlap."""
    choose = random.Random(seed)
    parts = list(PER_SECOND)
    every = {"servers": choose.choice([2, 10, 15, 30, 60])}
    if choose.random() < 0.5:
        every["clients"] = choose.choice([2, 10, 15, 30, 60])
    faults = [Fault(0, SECONDS, choose.choice([0, 0.001, 0.003]))]
    if choose.random() < 0.5:
        faults.append(Fault(0, SECONDS, choose.choice([0.02, 0.07, 0.2]), (choose.choice(parts[2:]),)))
    for _ in range(choose.randint(1, 3)):
        start = choose.randrange(200, 850)
        end = start + choose.choice([20, 45, 100, 200, 400])
        share = choose.choice([0.05, 0.3, 1.0, 1.0])
        hit = tuple(choose.sample(parts, choose.choice([0, 0, 1, 1, 2])))
        retries = choose.choice([1, 1, 3, 8]) if share == 1 else 1
        is_at_balancer = not hit and "clients" in every and choose.random() < 0.5
        fails_checks = not hit and share == 1 and choose.random() < 0.5
        faults.append(Fault(start, end, share, hit, retries, is_at_balancer, fails_checks))
    if has_surges:
        faults += _surges(random.Random(f"surges {seed}"), parts)
    # Nobody knows whose requests a balancer has lost, so none of them can be excluded.
    may_exclude = not any(fault.is_at_balancer for fault in faults)
    excluded = choose.choice(parts) if may_exclude and choose.random() < 0.25 else None
    story = TrueStory(faults, every=every, excluded=excluded, seed=seed)
    story.play_until(choose.randrange(100, 700))
    if choose.random() < 0.4:
        story.maintain(f"api/{excluded or choose.choice(parts)}", SECONDS, key="table")
    story.play_until(choose.randrange(700, 1_100)).restart()
    return story.play_until(SECONDS)


def _surges(choose: random.Random, parts: list[str]) -> list[Fault]:
    """Return a burst in which one tenant's many requests fail within two seconds, an overload, both or neither."""
    surges = []
    if choose.random() < 0.3:
        start = choose.randrange(200, 1_300)
        surges.append(Fault(start, start + 2, parts=(choose.choice(parts),), retries=30))
    if choose.random() < 0.3:
        start = choose.randrange(200, 1_100)
        surges.append(Fault(start, start + choose.choice([60, 200]), share=choose.choice([0.3, 0.6]), retries=3))
    return surges


async def errors(story: TrueStory) -> dict[str, float]:
    """Return each figure's error as a multiple of what is allowed: a tenth, ten seconds or one sample."""
    shown = await story.downtime()
    return {
        name: (shown[name] - true) / max(10, true / 10, *story.every.values()) for name, true in story.truth.items()
    }


async def main(first: int, stop: int, *, has_surges: bool) -> None:
    """Print the stories with a wrong figure, and a summary."""
    sizes = []
    for seed in range(first, stop):
        story = played(seed, has_surges=has_surges)
        found = await errors(story)
        sizes += map(abs, found.values())
        wrong = [f"{name} {error:+.1f} ({story.truth[name]:.0f} s)" for name, error in found.items() if abs(error) > 1]
        if wrong:
            print(seed, story.every, f"retries {max(each.retries for each in story.faults)}:", ", ".join(wrong))
    median, high, worst = np.percentile(sizes, [50, 95, 100])
    print(f"{sum(size > 1 for size in sizes)} of {len(sizes)} wrong; {median=:.2f}, 95th={high:.2f}, {worst=:.2f}")


if __name__ == "__main__":
    asyncio.run(main(*map(int, sys.argv[1:3]), has_surges="--surges" in sys.argv))
