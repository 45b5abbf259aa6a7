# One image for every part: `docker build --file deploy/Dockerfile --tag fivenines .`
FROM python:3.13-slim

# As process 1, tini reaps the orphans that command checks leave.
RUN apt-get update && apt-get install --yes --no-install-recommends tini && rm -rf /var/lib/apt/lists/*

WORKDIR /opt/fivenines
COPY requirements/image.txt requirements/image.txt
RUN python -m pip install --no-cache-dir --require-hashes --requirement requirements/image.txt
COPY pyproject.toml README.md LICENSE ./
COPY canary canary
COPY cfa cfa
COPY cluster cluster
COPY collector collector
COPY dashboards dashboards
COPY fivenines fivenines
COPY fivenines_core fivenines_core
RUN python -m pip install --no-cache-dir --no-build-isolation --no-deps . \
    && useradd --system --uid 10001 --home-dir /var/lib/fivenines --create-home fivenines \
    && install -d -o fivenines -m 0700 /var/lib/fivenines-tokens

USER 10001
WORKDIR /var/lib/fivenines
VOLUME /var/lib/fivenines
ENTRYPOINT ["tini", "-s", "--", "fivenines"]
CMD ["--help"]
