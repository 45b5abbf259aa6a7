"""Make the document that customers read, as a page, on paper and in a mail.

``document`` chooses its words. It has one of the ``blocks`` for each service, which lists that service's ``events``.
``durations`` keeps rounding from contradicting a verdict, and ``page`` fills the templates.
"""
