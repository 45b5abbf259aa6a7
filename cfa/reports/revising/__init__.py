"""Find the editions whose figures have changed since they were made, and make a revised page for each.

Computing a report takes seconds, so it is done only if its period has new ``corrections``. The result is compared with
the edition's ``figures``. ``baseline`` stores both beside the edition, whose own files never change. ``checker`` runs
this in the background.
"""
