"""The program that searches for patterns in a process of its own (shell).

It reads a pattern and a text, writes the match, and repeats. When a search has used the seconds of CPU time given as
the argument, the kernel ends the process with SIGPROF. It is started often, so it imports as little as it can.
"""

import marshal
import re
import signal
import sys


def _serve(seconds: float) -> None:
    while True:  # until the canary ends, and reading raises EOFError
        pattern, text = marshal.load(sys.stdin.buffer)  # noqa: S302 -- from the canary that started this process
        compiled = re.compile(pattern)
        signal.setitimer(signal.ITIMER_PROF, seconds)
        match = compiled.search(text)
        signal.setitimer(signal.ITIMER_PROF, 0)
        marshal.dump(match and (match[0], match.groups(), match.groupdict()), sys.stdout.buffer)
        sys.stdout.buffer.flush()


if __name__ == "__main__":
    _serve(float(sys.argv[1]))
