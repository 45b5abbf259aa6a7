# fivenines: everything on a fresh machine with Python 3.15 or newer and make. Nothing is installed outside .venv.
# `make help` lists the targets.

IS_SUPPORTED := -c 'import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 15))' 2>/dev/null
PYTHON ?= $(shell for p in python3.15 python3; do if $$p $(IS_SUPPORTED); then echo $$p; break; fi; done)
BIN := .venv/bin
PYTEST := $(BIN)/python -m pytest -q
# A test that hangs fails after ten minutes, with the stack of every thread. A simulated proof may rightly take longer.
# Its worker is not replaced: with `--dist loadfile`, pytest would then wait for ever, and never name the test.
UNLESS_HUNG := -o faulthandler_timeout=600 -o faulthandler_exit_on_timeout=true --max-worker-restart=0
NAME ?=
SEEDS ?= 100
SECONDS ?= 600

# Images for containers often forbid it; then each of the stack's processes would compile every module again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: help install up test coverage test-slow test-peers test-stack wheel prove simulate fuzz lint lint-source bench docs pictures lock clean new-venv
.DEFAULT_GOAL := help

help:  ## this list
	@awk 'BEGIN {FS = ":.*## "} /^[a-z%-]+:.*## / {printf "  make %-10s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

install: .venv/run.ok  ## install fivenines into .venv, with the tested versions of its dependencies

up: .venv/run.ok  ## start everything on this machine; Ctrl-C stops it
	@exec $(BIN)/fivenines up

# Only two workers, because each imports and collects everything again. On a larger machine, try ARGS="-n 4".
test: .venv/dev.ok  ## the fast tests, and one run from `watch` to a page; needs only Python
	@$(PYTEST) $(UNLESS_HUNG) -n 2 --dist worksteal -m "not slow and not proof" $(ARGS)

coverage: .venv/dev.ok  ## the fast tests, with a report of the lines that they reach in build/coverage
	@$(MAKE) --no-print-directory test ARGS="--cov --cov-report=html $(ARGS)"
	@echo "the fast tests reach $$($(BIN)/coverage report --format=total) % of the lines and branches"

SLOW ?= slow and not proof
test-slow: test-peers test-stack  ## the other tests: long ones, real peers, the browser, the whole stack

# A file stays with one worker. Some have a fixture that takes minutes on fixed ports, which each worker would run in turn.
test-peers: .venv/dev.ok .venv/openapi.ok
	@$(PYTEST) $(UNLESS_HUNG) -n 4 --dist loadfile -m "($(SLOW)) and not whole_stack" $(ARGS)

# The stack with the bundled store needs most of a core and its default ports, so its tests run alone.
test-stack: .venv/dev.ok
	@$(PYTEST) $(UNLESS_HUNG) -m "($(SLOW)) and whole_stack" tests/end_to_end $(ARGS)

wheel: .venv/run.ok  ## install the wheel with the newest and the lowest allowed dependencies, and run its main commands
	@.ci/wheel

prove: .venv/dev.ok  ## all proofs; skips the parts that have passed on this source, and ends with a table
	@exec $(BIN)/python -m tests.prove

prove-%: .venv/dev.ok  ## one part: alerts, drills, store, model, sharpness, twins, worlds, kills, deployments, installations, traffic, logs, programs or stack
	@exec $(BIN)/python -m tests.prove $*

simulate: .venv/dev.ok  ## simulate the store under faults for SEEDS=100 seeds, each twice, and check every invariant
	@exec $(BIN)/python -m tests.simulation --seeds $(SEEDS) $(ARGS)

fuzz: .venv/dev.ok  ## send malformed input to a collector for SECONDS=600; check its errors, counts and memory
	@exec $(BIN)/python -m tests.fuzz --seconds $(SECONDS) $(ARGS)

lint: lint-source  ## style, types, architecture rules
	$(PYTEST) tests/architecture

# Without the architecture rules, which the tests check too.
lint-source: .venv/dev.ok
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy

bench: .venv/dev.ok  ## benchmarks against the alternative (NAME=… for one)
	@exec $(BIN)/python -m benchmarks $(NAME)

docs: .venv/docs.ok  ## build the manual as a searchable site; fails on a broken link or anchor
	@rm -rf build/manual
	@$(BIN)/python tools/manual.py build/manual
	@cd build/manual && ../../.venv/docs/bin/zensical build --strict
	@echo "to read it: python3 -m http.server --bind 127.0.0.1 --directory build/manual/site"

pictures: .venv/dev.ok  ## redraw docs/pictures from sample data (NAME=… for one; needs what .ci/run installs)
	@exec $(BIN)/python -m tests.pictures $(NAME)

lock:  ## update the pinned dependencies in requirements/
	$(BIN)/pip install --quiet uv
	$(BIN)/uv pip compile --quiet --upgrade pyproject.toml --group build --group dev --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.15 -o requirements/dev.txt
	@# What runs is what was tested: the same versions.
	$(BIN)/uv pip compile --quiet --upgrade --constraint requirements/dev.txt pyproject.toml --group build --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.15 -o requirements/run.txt
	$(BIN)/uv pip compile --quiet --upgrade --constraint requirements/dev.txt pyproject.toml --extra grpc --extra postgres --extra redis --group build --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.15 -o requirements/image.txt
	$(BIN)/uv pip compile --quiet --upgrade --constraint requirements/dev.txt requirements/canary.in --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.15 -o requirements/canary.txt
	$(BIN)/uv pip compile --quiet --upgrade --group docs --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.15 -o requirements/docs.txt
	$(BIN)/uv pip compile --quiet --upgrade --group openapi --universal --generate-hashes --no-emit-index-url --no-annotate --python-version 3.15 -o requirements/openapi.txt

clean:  ## remove the virtual environment, the built manual and the embedded stack's state
	rm -rf .venv build .fivenines

new-venv:
	@"$(PYTHON)" $(IS_SUPPORTED) || { echo "fivenines needs Python 3.15 or newer with venv; see docs/guide/install.md. If it is not on the PATH, add PYTHON=/path/to/python3.15" >&2; exit 2; }
	@test ! -e .venv/run.ok || echo "replacing .venv, whose Python is too old or gone; install your extras again, and restart fivenines" >&2
	@echo "making .venv with $(PYTHON)" >&2
	@"$(PYTHON)" -m venv --clear .venv

# An earlier release may have made .venv with a Python that pyproject.toml no longer allows.
.venv/python.ok: pyproject.toml
	@$(BIN)/python $(IS_SUPPORTED) || $(MAKE) --no-print-directory new-venv
	@touch $@

.venv/run.ok: requirements/run.txt pyproject.toml fivenines_core/model/release.py .venv/python.ok
	@echo "installing dependencies into .venv (once)" >&2
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --require-hashes -r requirements/run.txt
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-build-isolation --no-deps -e .
	@touch $@

.venv/dev.ok: requirements/dev.txt .venv/run.ok
	@echo "installing test dependencies into .venv (once)" >&2
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile --require-hashes -r requirements/dev.txt
	@touch $@

# Each generator has an environment of its own, so that its dependencies never decide the product's.
.venv/docs.ok .venv/openapi.ok: .venv/%.ok: requirements/%.txt .venv/python.ok
	@echo "installing $< into .venv/$* (once)" >&2
	@$(BIN)/python -m venv --clear --without-pip .venv/$*
	@$(BIN)/python -m pip --python .venv/$*/bin/python install --quiet --disable-pip-version-check --no-compile --require-hashes -r $<
	@touch $@
