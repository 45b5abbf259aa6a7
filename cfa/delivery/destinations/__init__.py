"""Clients for the kinds of notification destination (log, mail, Slack, PagerDuty, ...), and their message formats."""
