"""Work out what failures have cost: the downtime and the uptime of each service, and of each of its tenants or routes.

A *line* is a service or one of its parts. A ``Span`` is a start and an end, and a ``Stretch`` adds the share that
failed in it.

A figure is made in three stages.

1. **Gather.** The engine's ``record`` has the outages of checks, and the ``ledger`` has counted every request.
   ``calculator`` collects that ``evidence`` about a service, and ``part_calculator`` about a part.
2. **Charge.** The outages of checks are cut into ``pieces`` at the ``excuses``. The rules in ``requests`` turn each
   source's counts into downtime, without the failures that ``masks`` cover. ``charges`` puts the two together.
3. **Sum.** ``timeline`` adds that up for any period, and lists it in ``rows``, with one for each of the ``episodes``.

``sources`` does the same for one source alone. ``unknown`` finds the times that were not measured, which give a line
its *most* downtime. ``gaps`` finds the silences that were measured but may hide an outage, and change no figure.
"""
