"""Jobs in virtual time, with the real evaluator and planner. A story starts on Monday 24 November 2025 at 16:00 UTC."""

from fivenines_core.wire.ping import Ping
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START

FIRST, SECOND = "11111111-1111-4111-8111-111111111111", "22222222-2222-4222-8222-222222222222"
HOUR, DAY = 3_600, 86_400
TOKEN = "0123456789abcdef0123456789abcdef"
DAILY = {"every": "24h", "grace": "1h", "token": TOKEN}
NIGHTLY = {"cron": "0 2 * * *", "grace": "1h", "token": TOKEN}


class JobStory(StatusStory):
    """A service with a heartbeat has checks only if it lists them."""

    def __init__(self, services, **options):
        super().__init__(_with_checks(services), **options)
        self.wait(0)

    @property
    def now(self):
        """The current time."""
        return START + self.second

    def wait(self, seconds, step=300):
        """Let time pass, as the engine does while it receives nothing."""
        end = self.second + seconds
        while True:
            self._plan(self.evaluator.step_jobs([], self.now))
            self._plan(self.evaluator.tick(self.now))
            if self.second == end:
                return
            self.second = min(end, self.second + step)

    def ping(self, kind="success", service="backup", **fields):
        """Send a ping now."""
        self._plan(self.evaluator.step_jobs([(service, Ping(kind=kind, **fields))], self.now))

    def switch_off(self, seconds, services=None):
        """Stop fivenines for a while, and start it from its snapshot."""
        self.restart(services and _with_checks(services))
        self.second += seconds
        self.evaluator.jobs.resume(self.now)
        self.wait(0)

    def job(self, service="backup"):
        """Return a job's status."""
        return self.evaluator.jobs.jobs[service].status(self.now)

    def pages(self, destination="log"):
        """Return the hour of each page."""
        return [second / HOUR for kind, second in self.messages(destination) if kind == "trigger"]


def after_first_run(heartbeat=NIGHTLY, **settings):
    """Return a story at hour 10, 02:00, when the job has just pinged."""
    story = JobStory({"backup": {"heartbeat": heartbeat, "remind": "off", **settings}})
    story.wait(10 * HOUR)
    story.ping()
    return story


def _with_checks(services):
    return {name: {"url": None} | own if "heartbeat" in own else own for name, own in services.items()}
