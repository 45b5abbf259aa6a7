"""A forum with PynamoDB: models with indexes, optimistic locking, a transaction and a time to live."""

import time
from datetime import timedelta

from pynamodb.attributes import NumberAttribute, TTLAttribute, UnicodeAttribute, VersionAttribute
from pynamodb.connection import Connection
from pynamodb.exceptions import PutError, TransactWriteError
from pynamodb.indexes import AllProjection, GlobalSecondaryIndex, KeysOnlyProjection, LocalSecondaryIndex
from pynamodb.models import Model
from pynamodb.transactions import TransactGet, TransactWrite

# ruff: noqa: D101, D106


class ByAuthor(GlobalSecondaryIndex):
    class Meta:
        projection = AllProjection()
        read_capacity_units = write_capacity_units = 5

    author = UnicodeAttribute(hash_key=True)
    title = UnicodeAttribute(range_key=True)


class ByVotes(LocalSecondaryIndex):
    class Meta:
        projection = KeysOnlyProjection()

    forum = UnicodeAttribute(hash_key=True)
    votes = NumberAttribute(range_key=True)


class Post(Model):
    class Meta:
        table_name = "posts"
        read_capacity_units = write_capacity_units = 5

    forum = UnicodeAttribute(hash_key=True)
    title = UnicodeAttribute(range_key=True)
    author = UnicodeAttribute()
    votes = NumberAttribute(default=0)
    version = VersionAttribute()
    by_author = ByAuthor()
    by_votes = ByVotes()


class Vote(Model):
    class Meta:
        table_name = "votes"
        billing_mode = "PAY_PER_REQUEST"

    voter = UnicodeAttribute(hash_key=True)
    expires = TTLAttribute()


def vote(voter, title):
    post = Post.get("python", title, consistent_read=True)
    with TransactWrite(connection=Connection()) as transaction:
        transaction.save(Vote(voter, expires=timedelta(days=1)), condition=Vote.voter.does_not_exist())
        transaction.update(post, actions=[Post.votes.add(5)])


for model in (Post, Vote):
    model.create_table(wait=True)
for votes, title in enumerate(["asyncio", "typing", "wheels"]):
    Post("python", title, author="editor", votes=votes).save()

stale = Post.get("python", "asyncio", consistent_read=True)
vote("reader", "asyncio")
try:
    vote("reader", "typing")
except TransactWriteError as error:
    print("second vote:", *(reason and reason.code for reason in error.cancellation_reasons))
try:
    stale.save()
except PutError as error:
    print("stale save:", error.cause_response_code)

with TransactGet(connection=Connection()) as snapshot:
    post, ballot = snapshot.get(Post, "python", "asyncio"), snapshot.get(Vote, "reader")
print("votes:", post.get().votes, "by", ballot.get().voter)
ranking = Post.by_votes.query("python", scan_index_forward=False, consistent_read=True, page_size=2)
print("ranking:", *(post.title for post in ranking))
while Post.by_author.count("editor") < 3:  # a global index is eventually consistent
    time.sleep(0.1)
print("by author:", *(post.title for post in Post.by_author.query("editor", Post.title > "b")))

for model in (Post, Vote):
    model.delete_table()
