"""Mail the subscribers of a status page what operators publish on it.

The ``watcher`` reduces a page to its ``topics``, and adds what is new to the page's ``mailings``. Each ``subscription``
has its own place in that queue, which the ``sender`` advances. The ``registry`` holds both, and ``routes`` serves
visitors and operators.

A *topic* is an incident, a notice or a maintenance. Its *posts* are what a person has published about it, and its
*ending* is the news that it is over. A *mailing* is a post or an ending in the queue.
"""
