"""The account of each objective: what it allows, what is spent, and how fast. Every view takes its budgets from here.

:mod:`.availability` and :mod:`.latency` say what is spent, and :mod:`.burning` how fast that goes. :mod:`.durations`
holds the counts behind latency.
"""
