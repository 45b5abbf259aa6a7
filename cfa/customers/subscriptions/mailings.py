"""Compare a page's topics with what has been mailed, and queue the difference (pure).

A mailing is queued once, however many subscribers the page has.
"""

from collections.abc import Mapping

import msgspec

from cfa.customers.subscriptions.topics import News, Post, Topic, withdrawal
from cfa.delivery.customer_mail.pace import GIVE_UP_SECONDS

NEWS_SECONDS = 86_400.0
"""An older post is not mailed, as when a page gains a service, or subscriptions were off for a while."""


class Mailing(msgspec.Struct, frozen=True, kw_only=True):
    """A post or an ending in the queue. ``at`` is when the post was published, or the ending was noticed."""

    number: int
    topic: str
    at: float
    news: News
    post_id: str | None = None
    awaits_ending: bool = False

    @property
    def is_ending(self) -> bool:
        """True if it says that its topic is over. It then goes only to those who were mailed about that topic."""
        return self.post_id is None


class PageMailings(msgspec.Struct, kw_only=True):
    """The queue and the history of one page. The tokens of its subscribers are derived from ``secret``."""

    secret: str
    last_number: int = 0
    queue: list[Mailing] = []
    known_posts: dict[str, float] = {}
    """The recent posts that have been queued, with their times."""
    open_topics: dict[str, News] = {}
    """The latest news of each topic whose ending is still owed."""
    held_back_at: float = 0.0
    """When the queue last waited for the mail account's quota or rate limit. That restarts its mailings' expiry."""
    missing_since: float | None = None
    """When the page was first found missing from the settings, or None while it is there."""

    @property
    def awaits_recovery(self) -> bool:
        """True if subscribers have yet to hear that an incident is over. Only incidents have these headings."""
        return any(news.heading in ("Update", "Resolved", "Closed") for news in self.open_topics.values())

    def compare(self, topics: Mapping[str, Topic], now: float) -> None:
        """Bring the queue into line with the topics that the page shows."""
        self._drop_outdated(topics)
        self._queue_posts(topics, now)
        self._queue_endings(topics, now)

    def drop_finished(self, done_number: int, now: float) -> None:
        """Drop the mailings up to the one that all subscribers have passed, and those that are given up."""
        self.queue = [each for each in self.queue if each.number > done_number and not self._is_given_up(each, now)]

    def _is_given_up(self, mailing: Mailing, now: float) -> bool:
        return now - max(mailing.at, self.held_back_at) >= GIVE_UP_SECONDS

    def _drop_outdated(self, topics: Mapping[str, Topic]) -> None:
        for mailing in list(self.queue):
            if _is_outdated(mailing, topics.get(mailing.topic)):
                self.queue.remove(mailing)
                if mailing.is_ending:  # the topic has reopened, so those who missed this ending are owed the next
                    self.open_topics[mailing.topic] = mailing.news

    def _queue_posts(self, topics: Mapping[str, Topic], now: float) -> None:
        posts = [(topic_id, post) for topic_id, topic in topics.items() for post in topic.posts]
        for topic_id, post in sorted(posts, key=lambda pair: pair[1].published_at):
            if post.id not in self.known_posts and now - post.published_at < NEWS_SECONDS:
                self._queue_post(topic_id, post)
        self.known_posts = {post_id: at for post_id, at in self.known_posts.items() if now - at < GIVE_UP_SECONDS}

    def _queue_post(self, topic_id: str, post: Post) -> None:
        self.known_posts[post.id] = post.published_at
        if post.awaits_ending:
            self.open_topics[topic_id] = post.news
        self.last_number += 1
        mailing = Mailing(
            number=self.last_number,
            topic=topic_id,
            at=post.published_at,
            news=post.news,
            post_id=post.id,
            awaits_ending=post.awaits_ending,
        )
        self.queue.append(mailing)

    def _queue_endings(self, topics: Mapping[str, Topic], now: float) -> None:
        for topic_id, latest in list(self.open_topics.items()):
            ending = topics[topic_id].ending if topic_id in topics else withdrawal(latest.services)
            if ending is not None:
                del self.open_topics[topic_id]
                self.last_number += 1
                self.queue.append(Mailing(number=self.last_number, topic=topic_id, at=now, news=ending))


def _is_outdated(mailing: Mailing, topic: Topic | None) -> bool:
    """Return whether a post has been taken back, or the topic of an ending has begun again."""
    if mailing.is_ending:
        return topic is not None and topic.ending is None
    if topic is None:
        return True
    can_be_retracted = mailing.news.heading == "Update"
    return can_be_retracted and all(post.id != mailing.post_id for post in topic.posts)
