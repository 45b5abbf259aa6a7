"""Clients for the kinds of notification destination (log, mail, Slack, PagerDuty, ...), and their message formats.

A *digest* is one message that combines several notifications. Apprise is a library with one *plugin* for each messaging
service. One of its destinations can have several *receivers*, such as two Telegram chats, which fail separately.
"""
