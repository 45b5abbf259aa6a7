"""Keep some lines of a file while it is read, since a pipe cannot be read again, and try settings on them (pure)."""

from bisect import bisect_left
from collections.abc import Callable
from datetime import tzinfo

from collector.config.logs import LoggedRequests
from collector.logs.judging import Judge
from collector.logs.lines.csv_headers import TITLE_LINES_MAX, likeliest_header
from collector.logs.lines.parsing import LogParser, ParsedBlock
from collector.logs.lines.streams import Block
from collector.logs.reader import JudgedBlock, StreamReader, ValidTimes
from collector.logs.tally import Tally


class Excerpt:
    """The ``block`` of a file's lines from which to explain why the file cannot be read, and that block's ``tally``.

    It is the first block with too many unreadable lines, or else the one with the most. ``name`` is the file's path,
    and ``valid`` says which times its lines may have. ``heading`` is a line that may name the columns. ``is_tail``
    means that only the end of the file is read, so that its lines can only be numbered from the end.
    """

    def __init__(
        self, name: str, valid: ValidTimes, zone: tzinfo | None = None, *, heading: str = "", is_tail: bool = False
    ) -> None:
        self.name = name
        self.valid = valid
        self.heading = heading
        self.block = Block("")
        self.tally = Tally()
        self._zone = zone
        self._is_tail = is_tail
        self._lines_before = 0
        self._all_lines = 0

    def offer(self, block: Block, parsed: ParsedBlock, tally: Tally) -> None:
        """Take in the file's next block."""
        if not self.heading:
            first_lines = block.text.split("\n", TITLE_LINES_MAX + 1)[: TITLE_LINES_MAX + 1]
            self.heading = likeliest_header(first_lines) or first_lines[0]
        if not self.tally.is_unreadable and tally.unreadable > self.tally.unreadable:
            self.block = block
            self.tally = tally
            self._lines_before = self._all_lines
        self._all_lines += parsed.all_lines

    def read(self, log: LoggedRequests, text: str | None = None) -> JudgedBlock:
        """Return what these settings make of the kept lines, or of another text in their place."""
        judge = Judge(log)
        parser = LogParser(judge.fields, log.format)
        block = self.block if text is None else self.block._replace(text=text)
        if not block.header and parser.formats.under(self.heading):
            block = block._replace(header=self.heading)
        return StreamReader(parser, judge, self._zone).judge(parser.parse(block), self.valid)

    def find(self, log: LoggedRequests, has_line: Callable[[JudgedBlock], bool]) -> tuple[str, str]:
        """Return the place, such as ``access.log, line 12``, and the text of the first line of a wanted sort.

        ``has_line`` says whether some judged lines include a wanted one. The parser keeps no line numbers, so a binary
        search finds the shortest beginning of the block for which that is true.
        """
        lines = [f"{line}\n" for line in self.block.text.split("\n")[:-1]]

        def is_reached(index: int) -> bool:
            return has_line(self.read(log, "".join(lines[: index + 1])))

        index = bisect_left(range(len(lines) - 1), x=True, key=is_reached)
        before = self._lines_before + index
        number = f"{self._all_lines - before} from the end" if self._is_tail else str(before + 1)
        return f"{self.name}, line {number}", lines[index].removesuffix("\n")
