"""The demo's sample history: five made-up weeks that fill the reports and trends at the first start.

Read :mod:`.story` first, which says what happened in them. The collector and the alarm engine each write their part as
they start, with :mod:`.ledger` and :mod:`.engine_state`.

:mod:`fivenines.practice.demo.sample_settings` decides whether a demo has this history, and
:mod:`fivenines.embedded.sample_folders` keeps it away from real services.
"""
