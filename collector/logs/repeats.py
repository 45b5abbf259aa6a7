"""Count a request once in a log that has a line for each of its messages, as Vercel's export does (pure)."""

from collections import OrderedDict

import numpy as np

from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import STATUS

REMEMBERED_REQUESTS = 50_000
_MERE_MESSAGE = -1


class Repeats:
    """The latest requests of one stream, each with the highest status that has counted for it."""

    def __init__(self) -> None:
        self._statuses: OrderedDict[int, int] = OrderedDict()

    def one_for_each_request(self, lines: ParsedLines) -> ParsedLines:
        """Return one line for each request, that with the highest status. Middleware logs 200 even if it then fails.

        If a later block has a higher status for the same request, that line counts too, as it may be the failure.
        """
        if not lines.conventions.repeated_by:
            return lines
        requests = lines.columns[lines.conventions.repeated_by].converted(hash).tolist()
        statuses = lines.columns[STATUS].converted(lambda status: 0 if status == "-" else int(status)).tolist()
        kept: dict[int, int] = {}  # the index of each request's line, by the hash of its id
        for index, (request, status) in enumerate(zip(requests, statuses, strict=True)):
            if status > self._statuses.get(request, _MERE_MESSAGE):
                self._statuses[request] = status
                kept[request] = index
        while len(self._statuses) > REMEMBERED_REQUESTS:
            self._statuses.popitem(last=False)
        return lines.where(np.isin(np.arange(len(lines)), list(kept.values())))
