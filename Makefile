# fivenines: everything on a fresh machine with Python 3.11 or newer and make. Nothing is installed outside .venv.
# `make help` lists the targets.

# The system's own first: distributions build it with profile-guided optimisation, and a plain build needs half as long again for the same.
PYTHON ?= $(shell for p in /usr/bin/python3 python3.13 python3.12 python3.11 python3; do \
	if command -v $$p >/dev/null 2>&1 && $$p -c 'import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then echo $$p; break; fi; done)
BIN := .venv/bin
NAME ?=
SEEDS ?= 100
SECONDS ?= 600

# Images for containers often forbid it; then each of the stack's processes would compile every module anew.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: help install up test wheel prove prove-simulated prove-live simulate fuzz lint lint-source bench pictures lock clean check-python
.DEFAULT_GOAL := help

help:  ## this list
	@awk 'BEGIN {FS = ":.*## "} /^[a-z-]+:.*## / {printf "  make %-8s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

install: .venv/run.ok  ## fivenines into .venv, with the tested versions of what it needs

up: .venv/run.ok  ## the whole loop on this machine; Ctrl-C ends it
	@exec $(BIN)/fivenines up

test: .venv/dev.ok  ## everything proved: the rooms side by side, then the whole stack by itself
	@# Three on two cores: nearly half of the tests' time is waiting for sockets, disks and processes.
	@$(BIN)/python -m pytest -q -n 3 --dist worksteal -m "not end_to_end and not proof" $(ARGS)
	@$(BIN)/python -m pytest -q -n 2 -m "end_to_end and not whole_stack and not proof" tests/end_to_end $(ARGS)
	@$(BIN)/python -m pytest -q -m "whole_stack and not proof" tests/end_to_end $(ARGS)

wheel: .venv/run.ok  ## the package by pip with the newest dependencies, in an empty folder: it starts, and a drill passes
	@.ci/wheel

prove: prove-simulated prove-live  ## what takes longer: kill tests, long searches, the specification (needs spin and gcc), power-offs on real processes

# Their proofs need no real clock, so they may wait for the processor.
SIMULATED := tests/simulation tests/cluster/test_specification.py tests/cluster/test_replication_simulation.py \
	tests/dashboards/test_rules.py tests/cfa/test_one_day.py tests/fivenines/test_regions.py

prove-simulated: .venv/dev.ok
	@$(BIN)/python -m pytest -q -n 2 --dist worksteal -m proof $(SIMULATED) $(ARGS)

prove-live: .venv/dev.ok
	@$(BIN)/python -m pytest -q -n 4 --dist worksteal -m "proof and not end_to_end" $(SIMULATED:%=--ignore %) $(ARGS)
	@$(BIN)/python -m pytest -q -n 2 --dist loadfile -m "proof and end_to_end and not whole_stack" $(ARGS)
	@$(BIN)/python -m pytest -q -m "proof and whole_stack" tests/end_to_end $(ARGS)

simulate: .venv/dev.ok  ## SEEDS=100 worlds in virtual time, each twice, every promise checked
	@exec $(BIN)/python -m fivenines.simulation --seeds $(SEEDS) $(ARGS)

fuzz: .venv/dev.ok  ## SECONDS=600 of hostile input at a collector's doors: typed refusals, counts that add up, flat memory
	@exec $(BIN)/python -m tests.fuzz --seconds $(SECONDS) $(ARGS)

lint: lint-source  ## style, types, house rules
	$(BIN)/python -m pytest -q tests/architecture

# Without the house rules, which `make test` checks too.
lint-source: .venv/dev.ok
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy

bench: .venv/dev.ok  ## benchmarks against the alternative (NAME=… for one)
	@exec $(BIN)/python -m benchmarks $(NAME)

pictures: .venv/dev.ok  ## docs/pictures anew, from sample data (NAME=… for one; needs what .ci/run installs)
	@exec $(BIN)/python -m tests.pictures $(NAME)

lock:  ## resolve the dependencies anew into requirements/
	$(BIN)/pip install --quiet uv
	$(BIN)/uv pip compile --quiet --upgrade pyproject.toml --group build --group dev --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.11 -o requirements/dev.txt
	@# What runs is what was tested: the same versions.
	$(BIN)/uv pip compile --quiet --upgrade --constraint requirements/dev.txt pyproject.toml --group build --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.11 -o requirements/run.txt

clean:  ## remove the virtual environment and the embedded stack's state
	rm -rf .venv .fivenines

check-python:
	@test -n "$(PYTHON)" || { echo "fivenines needs Python 3.11 or newer with venv. Debian: apt-get install python3 python3-venv; macOS: brew install python" >&2; exit 2; }

.venv/bin/python: | check-python
	@echo "making .venv with $(PYTHON)" >&2
	@$(PYTHON) -m venv .venv

.venv/run.ok: requirements/run.txt pyproject.toml | .venv/bin/python
	@echo "installing dependencies into .venv (once)" >&2
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --require-hashes -r requirements/run.txt
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-build-isolation --no-deps -e .
	@touch $@

.venv/dev.ok: requirements/dev.txt .venv/run.ok
	@echo "installing test dependencies into .venv (once)" >&2
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile --require-hashes -r requirements/dev.txt
	@touch $@
