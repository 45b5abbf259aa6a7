"""Which mails a subscriber is owed for what happens on a status page."""

import pytest

from cfa.api.public.summary import page_content
from cfa.customers.subscriptions.mailings import GIVE_UP_SECONDS, PageMailings
from cfa.customers.subscriptions.topics import series_of, topics_of
from fivenines_core.model.status_page import main_page
from tests.cfa.customers.subscriptions.support import subscriber
from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START


class MailStory(StatusStory):
    """A page that shows the shop, to which Ann has subscribed."""

    def __init__(self):
        super().__init__({"shop": {"page_after": "3s"}, "search": {}})
        self.page = main_page(["shop"])
        self.mailings = PageMailings(secret="")
        self.ann = subscriber("ann")
        self.run(3)

    def look(self):
        """Queue what is new."""
        situation = self.situation()
        content = page_content(self.page, situation, {})
        series = series_of(content.summary, situation.windows, situation.config.region)
        self.mailings.compare(topics_of(content, series), situation.at)

    def mails(self, reader=None):
        """Deliver what Ann or another reader is owed, and return the headings."""
        self.look()
        reader = reader or self.ann
        headings = []
        while mailing := reader.next_mailing(self.mailings.queue):
            reader.finish_mailing(mailing)
            headings.append(mailing.news.heading)
        return headings

    def fail_and_publish(self):
        """Begin an outage, and publish an update."""
        self.run(10, down("shop"))
        self.act("publish", self.incident_id, text="We are on it")

    def recover(self):
        """Run until the alert has ended."""
        while self.stored[self.incident_id].state == "open":
            self.run(5)


@pytest.fixture
def story():
    return MailStory()


def test_a_change_of_state_alone_sends_nothing(story):
    story.run(10, down("shop"))
    assert story.mails() == []
    story.recover()
    assert story.mails() == []


def test_the_end_comes_once_when_the_alert_ends_and_only_to_those_who_were_mailed(story):
    story.fail_and_publish()
    story.run(2, down("shop"))
    late = subscriber("late", at=START + story.second)
    assert story.mails() == ["Update"]
    story.recover()
    assert story.mails() == ["Resolved"]
    assert story.mails() == []
    assert story.mails(late) == []
    story.act("publish", story.incident_id, text="Our review")
    assert story.mails() == ["Update"]


def test_a_queued_update_that_is_retracted_is_dropped_with_its_end(story):
    story.fail_and_publish()
    assert story.mails() == ["Update"]
    story.act("retract", story.incident_id)
    story.recover()
    assert story.mails(subscriber("slow")) == []
    assert story.mails() == ["Resolved"]


def test_retracting_an_earlier_update_leaves_the_later_one_on_the_page_and_in_the_queue(story):
    story.fail_and_publish()
    story.act("publish", story.incident_id, text="We have a fix")
    story.look()
    story.act("retract", story.incident_id, update=1)
    story.look()
    assert [mailing.news.text for mailing in story.mailings.queue] == ["We have a fix"]
    assert [update.text for update in story.summary("shop").incidents[0].updates] == ["We have a fix"]


@pytest.mark.slow
def test_a_queued_end_waits_if_the_incident_reopens(story):
    story.fail_and_publish()
    story.mails()
    story.recover()
    story.look()
    story.run(20, down("shop"))
    assert story.mails() == []
    while story.summary("shop").incidents[0].state == "ongoing":
        story.run(1)
    assert story.mails() == []  # the alert stays open to absorb flapping
    story.recover()
    assert story.mails() == ["Resolved"]


def test_an_incident_that_leaves_the_page_is_not_called_resolved(story):
    story.fail_and_publish()
    story.mails()
    story.page = main_page(["search"])
    assert story.mails() == ["Withdrawn"]


def test_only_the_pages_own_notices_are_mailed(story):
    story.act("notice", "n-1", text="Slow search", services=("search",))
    story.act("notice", "n-2", text="Slow payments")
    assert story.mails() == ["Notice"]
    story.act("end_notice", "n-1")
    story.act("end_notice", "n-2")
    assert story.mails() == ["Notice ended"]


def test_a_lasting_notice_is_given_up_after_four_days_and_not_queued_again(story):
    story.act("notice", "n-1", text="Slow payments")
    story.look()
    story.second += int(GIVE_UP_SECONDS)
    story.look()
    story.mailings.drop_finished(0, START + story.second)
    assert story.mails() == []


def test_the_end_of_maintenance_says_that_the_service_still_fails(story):
    story.plan(5, after=2)
    assert story.mails() == ["Planned maintenance"]
    story.run(3)
    assert story.mails() == []
    story.run(20, down("shop"))
    assert story.mails() == ["Maintenance completed"]
    assert ("Status of shop", "Disrupted") in story.mailings.queue[-1].news.facts


@pytest.mark.parametrize(("message", "expected"), [("", []), ("Upgrade", ["Planned maintenance"])])
def test_maintenance_that_begins_at_once_needs_a_message(story, message, expected):
    story.plan(60, public_message=message)
    assert story.mails() == expected


def test_a_series_is_announced_once_and_cancelled_once(story):
    name = story.plan(600, after=60, repeat="daily", time_zone="UTC", public_message="Backup")
    assert story.mails() == ["Planned maintenance"]
    for seconds in (100, 3600, 86_400, 10 * 86_400, 100 * 86_400, 3600):
        story.second += seconds
        assert story.mails() == []
    story.act("expire", name)
    assert story.mails() == ["Maintenance cancelled"]


@pytest.mark.slow
def test_a_resolve_by_hand_is_not_mailed_while_the_service_fails(story):
    story.run(20, down("shop"))
    story.act("publish", story.incident_id, text="We are on it")
    assert story.mails() == ["Update"]
    story.act("resolve", story.incident_id)
    for _ in range(10):
        assert story.mails() == []
        story.run(2, down("shop"))
    story.run(700)
    assert story.mails() == ["Resolved"]


def test_no_mail_names_the_deployment_before_an_outage():
    story = MailStory()
    story.look()
    story.act("deployed", "4.18.2", services=("shop",))
    story.fail_and_publish()
    story.look()
    story.recover()
    story.look()
    assert story.stored[story.incident_id].deployments
    assert "We are on it" in repr(story.mailings.queue)
    assert "4.18.2" not in repr(story.mailings.queue)
