"""A page covers only what it said, and its alert ends only when nothing would page any more."""

import pytest

from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing

UNDIVIDED = {name: value for name, value in COUNTED.items() if name != "part"}


def both(first, second):
    return lambda stream: max(first(stream), second(stream))


def acknowledged(fault, **settings):
    story = TrafficStory({"api": {"counters": COUNTED} | settings}, every=5)
    story.play(20)
    play_until_page(story, fault)
    return story


def play_until_page(story, fault, seconds=90):
    pages = story.pages()
    for _ in range(seconds):
        story.play(1, fault)
        if story.pages() != pages:
            story.acknowledge()
            return
    pytest.fail(f"no page after those of {pages}")


@pytest.mark.slow
def test_a_swinging_share_pages_once():
    story = acknowledged(failing(0.16))
    story.play(100, failing(0.04))
    story.play(80, failing(0.16))
    assert len(story.pages()) == 1


@pytest.mark.slow
def test_better_minutes_do_not_add_up_across_a_swing():
    story = acknowledged(failing(0.16))
    for _ in range(2):
        story.play(330, failing(0.04))
        story.play(120, failing(0.16))
    assert len(story.pages()) == 1


@pytest.mark.slow
def test_a_rise_just_after_a_second_page_is_a_third():
    story = acknowledged(failing(0.03))
    story.play(20, failing(0.03))
    play_until_page(story, both(failing(0.03), failing(1.0, part="elm")))
    play_until_page(story, failing(1.0))


@pytest.mark.slow
def test_a_page_does_not_cover_a_quiet_tenant_that_died_well_before():
    story = TrafficStory({"api": {"counters": COUNTED}}, every=5)
    story.per_second["elm"] = 1 / 16
    quiet = failing(1.0, part="elm")
    story.play(100, quiet)
    play_until_page(story, both(quiet, failing(1.0, part="birch")))
    play_until_page(story, both(quiet, failing(1.0, part="birch")), seconds=150)
    assert "elm" in story.text(story.to()[-2])


@pytest.mark.slow
def test_a_page_about_a_tenant_does_not_cover_a_milder_failure_of_the_rest():
    fault = both(failing(0.014), failing(1.0, part="elm"))
    play_until_page(acknowledged(fault), fault, seconds=150)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objective", "share", "is_over"), [(99.9, 0.07, False), (99.5, 0.23, False), (99.9, 0.01, True)]
)
def test_a_partial_repair_is_an_all_clear_only_if_the_rest_would_not_page(objective, share, is_over):
    story = acknowledged(failing(1.0), counters=UNDIVIDED, objective=objective)
    story.play(90, failing(share))
    assert ("resolve" in story.kinds()) == is_over
    story.play(60)
    assert (len(story.pages()), story.kinds()[-1]) == (1, "resolve")


@pytest.mark.slow
def test_a_new_part_pattern_keeps_a_failure_acknowledged():
    story = acknowledged(failing(1.0, part="birch"))
    story.play(130, failing(1.0, part="birch"))
    story.restart({"api": {"counters": COUNTED | {"part_pattern": "(.).*"}}})
    story.per_second = {part[0]: rate for part, rate in story.per_second.items()}
    story.play(90, failing(1.0, part="b"))
    assert len(story.pages()) == 1
    assert "resolve" not in story.kinds()


@pytest.mark.slow
def test_a_lone_client_hides_no_dead_tenant_and_does_not_hold_back_its_all_clear():
    story = TrafficStory({"api": {"clients": COUNTED}}, every=5)
    story.hosts = {"web": 0.6, "app": 0.35, "batch": 0.05}
    story.per_second = {"acme": 600, "birch": 397, "elm": 3}
    lone = failing(1.0, host="batch")
    story.play(20)
    story.play(60, lone)
    story.restart()
    story.play(60, both(lone, failing(1.0, part="elm")))
    story.play(60, lone)
    ticket, page, all_clear, *_ = (story.text(sent).splitlines()[0] for sent in story.to())
    assert ticket.startswith("TICKET")
    assert "batch" in ticket
    assert page.startswith("PAGE")
    assert "elm" in page
    assert all_clear.startswith("RESOLVED")
