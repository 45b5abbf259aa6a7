"""Notice when a service's requests stop arriving, as when its name or its CDN breaks, so that none can fail.

Each source keeps a week of its ``volume``. From that, ``expectation`` says how many requests are due now, and ``watch``
opens and ends a ``stop``. ``past_volume`` takes the week from the ledger, so that it need not pass first.
"""
