"""Read the tokens of jobs, and find those that cannot work (shell)."""

from collections.abc import Mapping

from cfa.config.jobs import JobSettings
from fivenines_core.io.secret_file import read_token
from fivenines_core.model.ping_token import validate_ping_token
from fivenines_core.model.secret_digest import secret_digest


def token_digest(job: JobSettings) -> str:
    """Return the digest of a job's current token. Raises ``OSError`` or ``ValueError`` if its file is unusable."""
    if job.token_file is None:
        return job.token_sha256 or ""
    return secret_digest(validate_ping_token(read_token(job.token_file)))


def token_problems(jobs: Mapping[str, JobSettings]) -> dict[str, str]:
    """Return the problem of each job whose token is unusable or belongs to an earlier job."""
    problems, owners = {}, dict[str, str]()
    for name, job in jobs.items():
        try:
            owner = owners.setdefault(token_digest(job), name)
        except (OSError, ValueError) as error:
            problems[name] = str(error)
        else:
            if owner != name:
                problems[name] = f"{owner} has the same token; give each job its own"
    return problems
