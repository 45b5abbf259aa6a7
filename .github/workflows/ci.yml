# This workflow passes actionlint, but it has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:  # release.yml runs it for a tag

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Each job runs some stages of .ci/run. `make prove` takes longer, and is run before a release.
  python-only:
    name: ${{ matrix.stages }}
    strategy:
      fail-fast: false
      matrix:
        stages: [lint docs, wheel, simulated-proofs]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: .ci/run ${{ matrix.stages }}

  test:
    name: test on Python ${{ matrix.python }}
    strategy:
      fail-fast: false
      matrix:
        python: ["3.15"]  # the oldest and the newest that pyproject.toml names
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      PYTHON: python${{ matrix.python }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: .ci/run test

  coverage:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: make coverage
      - name: Write the coverage into the job's summary
        run: |
          {
            echo "The fast tests reach $(.venv/bin/coverage report --format=total) % of the lines and branches."
            echo
            .venv/bin/coverage report --format=markdown --sort=-miss
          } >> "$GITHUB_STEP_SUMMARY"

  real-peers:
    name: ${{ matrix.stages }}
    strategy:
      fail-fast: false
      matrix:
        stages: [test-peers, test-stack]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:12  # .ci/run installs Debian's packages, as root
      # The tests create network namespaces, kill process trees and run Chromium.
      options: --privileged --init --shm-size 1g
    env:
      LANG: C.UTF-8
      PYTHON: /opt/python/bin/python3.15
    steps:
      - name: Install what the checkout and .ci/run need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends bzip2 ca-certificates curl git make openssl procps systemd tzdata xz-utils
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0  # the upgrade tests run earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Install Python, because that of Debian 12 is too old
        run: micromamba create --yes --prefix /opt/python --channel conda-forge python=3.15
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: .ci/run ${{ matrix.stages }}

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: docker build --file deploy/Dockerfile --tag fivenines .
      - run: docker run --rm fivenines --version
      - run: docker build --file deploy/Dockerfile --target canary --tag fivenines-canary .
      - run: docker run --rm fivenines-canary --version
