"""Excluding a tenant's outage, as the real detectors have recorded it, takes out all of it and nothing else."""

import pytest

from tests.cfa.excluding.random_exclusions import ExclusionStory, problems


@pytest.mark.slow
@pytest.mark.parametrize("seed", [10])
async def test_a_random_story(seed):
    story = ExclusionStory(seed)
    assert story.incidents()
    assert await problems(story, story.incidents()) == []
    assert await problems(story, await story.outages()) == []
