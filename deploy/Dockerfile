# Every part:     docker build --file deploy/Dockerfile --tag fivenines .
# Only a canary:  docker build --file deploy/Dockerfile --target canary --tag fivenines-canary .
# docs/guide/containers.md shows how to run them.

# What both images share.
FROM python:3.15-slim AS common
# As process 1, tini reaps the orphans that command checks leave.
RUN apt-get update && apt-get install --yes --no-install-recommends tini && apt-get clean && rm -rf /var/lib/apt/lists/*
COPY requirements/canary.txt /opt/fivenines/requirements/
RUN python -m pip install --no-cache-dir --require-hashes --requirement /opt/fivenines/requirements/canary.txt
# A new volume takes the owner of the folder that it is mounted on. The Compose example hands out its tokens in volumes.
RUN useradd --system --uid 10001 --home-dir /var/lib/fivenines --create-home fivenines \
    && install -d -o fivenines -m 0700 /var/lib/fivenines-tokens /var/backups/fivenines \
        /var/lib/fivenines-canaries/az1 /var/lib/fivenines-canaries/az2 /var/lib/fivenines-canaries/az3
# /dev/shm is writable in a read-only container too, and `fivenines health` finds it without a configuration.
# Docker does not restart an unhealthy container, so the watchdog ends a process that hangs.
ENV FIVENINES_HEALTH_DIR=/dev/shm/fivenines FIVENINES_WATCHDOG_SECONDS=180
HEALTHCHECK --interval=30s --timeout=20s --start-period=2m CMD ["fivenines", "health"]
ENTRYPOINT ["tini", "-s", "--", "fivenines"]
CMD ["--help"]

# fivenines itself, installed under /package, so that neither image holds its source twice.
FROM common AS package
WORKDIR /opt/fivenines
COPY pyproject.toml README.md LICENSE ./
COPY canary canary
COPY cfa cfa
COPY cluster cluster
COPY collector collector
COPY dashboards dashboards
COPY fivenines fivenines
COPY fivenines_core fivenines_core
# The wheel includes examples from deploy/, into which you may have written secrets. Empty files stand in for them.
RUN mkdir -p deploy/systemd deploy/up && touch deploy/up/fivenines.yaml deploy/two-machines.yaml \
    && python -m pip install --no-cache-dir --no-build-isolation --no-deps --root /package . \
    && rm -r /package/usr/local/share

# A canary does not run the other parts, so it can do without their bytecode.
FROM package AS canary-package
RUN cd /package/usr/local/lib/python*/site-packages \
    && find cfa cluster collector dashboards fivenines/practice -name '*.pyc' -delete

FROM common AS canary
COPY --from=canary-package /package/usr/local /usr/local
USER 10001
WORKDIR /var/lib/fivenines
VOLUME /var/lib/fivenines

# The last stage is what a build without --target gives.
FROM common AS full
COPY requirements/image.txt /opt/fivenines/requirements/
RUN python -m pip install --no-cache-dir --require-hashes --requirement /opt/fivenines/requirements/image.txt
COPY --from=package /package/usr/local /usr/local
USER 10001
WORKDIR /var/lib/fivenines
VOLUME /var/lib/fivenines
