"""Make a world with an event of ordinary life from a seed. Consecutive seeds take the plots in turn."""

from dataclasses import replace
from random import Random

from tests.worlds.missing.draft import SCRAPE_SECONDS, Draft
from tests.worlds.ordinary import check_plots, refusal_plots
from tests.worlds.world import World
from tests.worlds.writers.generate import world_of

PLOTS = (*check_plots.PLOTS, *refusal_plots.PLOTS)


def ordinary_world(seed: int) -> World:
    """Return a seed's world."""
    turn, number = divmod(seed, len(PLOTS))
    plot = PLOTS[number]
    if plot in refusal_plots.PLOTS:
        return replace(world_of(plot, Draft(seed, turn), seed), scrape_every=SCRAPE_SECONDS)
    return replace(plot(Random(f"ordinary {seed}"), turn), seed=seed, script=plot.__name__)
