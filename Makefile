# `make help` lists the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help

ARGS ?=
PYTHON := .venv/bin/python
PACKAGES := primitives consensus shard p2p node shardnet benchmarks
HAVE := $(wildcard $(PACKAGES))
# Tests of real node processes mostly wait, so two networks of them run side by side, each with ports and folders of its own.
TEST_JOBS ?= 2
WITH_PROCESSES := tests/e2e tests/docker tests/network
# What has Python take the modules that mypyc compiled, and not those in the folder it is called in.
ON_COMPILED := PYTHONSAFEPATH=1 PYTHONPATH="$(CURDIR)/build/compiled"
COMPILED ?=

.PHONY: help setup setup-checks up test test-long test-unit test-simulation test-e2e test-network test-docker clients soak-network test-rotation floods conformance differential fuzz check lint types imports source contracts example bench bench-compiled compiled seeds mutations receipts receipts-broken economy rpc-page terminal-pictures screenshots lock clean

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## Make .venv with all that is needed (instant when nothing changed)
	@tools/setup.sh

setup-checks: ## As setup, plus the contract compiler, docker-compose and Chromium
	@tools/setup.sh checks

up: setup ## Start a local network in the foreground; options through ARGS="--nodes 1 --data-dir .shardnet-solo"
	@.venv/bin/shardnet up $(ARGS)

test: setup-checks ## Run the tests, but those that are long by their nature
	$(PYTHON) -m pytest -n $(TEST_JOBS) --dist loadfile -m "not long" $(foreach folder,$(WITH_PROCESSES),--ignore $(folder)) $(ARGS)
	$(PYTHON) -m pytest -n $(TEST_JOBS) --dist loadgroup -m "not long" tests/e2e tests/docker --ignore tests/docker/engine $(ARGS)

test-long: setup-checks ## Run the long tests: faults, floods, networks that are parted; as root
	$(PYTHON) -m pytest -n $(TEST_JOBS) --dist loadgroup -m long --ignore tests/e2e/hostile --ignore tests/docker/engine --ignore tests/network $(ARGS)
	@# floods take a whole processor
	$(PYTHON) -m pytest tests/e2e/hostile $(ARGS)
	$(PYTHON) -m pytest tests/network --capture no $(ARGS)

test-unit: setup ## Run the tests that start no node process
	$(PYTHON) -m pytest -n $(TEST_JOBS) --dist loadfile $(foreach folder,$(WITH_PROCESSES) tests/simulation,--ignore $(folder)) $(ARGS)

test-simulation: setup ## Run the simulated networks
	$(PYTHON) -m pytest -n $(TEST_JOBS) tests/simulation $(ARGS)

test-e2e: setup-checks ## Run the tests against real node processes
	$(PYTHON) -m pytest -n $(TEST_JOBS) --dist loadgroup tests/e2e $(ARGS)

test-network: setup-checks ## Run the tests on a network that is parted, loses packets and ends processes; as root
	$(PYTHON) -m pytest tests/network --capture no $(ARGS)

test-docker: ## Run the compose file on a Docker engine of its own, which builds all images; as root
	@tools/setup.sh docker
	$(PYTHON) -m pytest tests/docker/engine $(ARGS)

clients: ## Install the clients that docs/guide/wallets.md names, for their tests
	@tools/clients.sh

soak-network: setup-checks ## Kill node processes at random moments under load; SECONDS=120
	SOAK_SECONDS=$(or $(SECONDS),120) $(PYTHON) -m pytest tests/network/faults/test_kills.py --capture no $(ARGS)

test-rotation: setup ## Let nodes change their shards under load, and account for every transaction; EPOCHS=10
	ROTATION_EPOCHS=$(or $(EPOCHS),10) $(PYTHON) -m pytest tests/e2e/test_rotation.py --capture no $(ARGS)

floods: setup ## Flood a node with every kind of message there is; make test has one for each way in
	FLOODS=all $(PYTHON) -m pytest tests/e2e/hostile/test_floods.py $(ARGS)

conformance: setup ## Run the public test vectors and count; ARGS="SUITE ..." runs some suites
	$(PYTHON) -m tests.conformance $(ARGS)

differential: setup ## Random programs on both engines, which must agree; SECONDS=600 SEED=1
	$(PYTHON) -m tests.shard.fast.differential --seconds $(or $(SECONDS),600) --seed $(or $(SEED),1)

fuzz: setup ## Ask every JSON-RPC method with made-up arguments; EXAMPLES=50 batches of each
	FUZZ_EXAMPLES=$(or $(EXAMPLES),50) $(PYTHON) -m pytest -n $(TEST_JOBS) tests/node/rpc/fuzzing $(ARGS)

check: setup-checks lint types imports source contracts ## Lint, types, who-imports-whom, contract artefacts

lint: setup
	$(PYTHON) -m ruff check .
	$(PYTHON) -m ruff format --check .

types: setup
	$(PYTHON) -m mypy $(HAVE)

imports: setup
	.venv/bin/lint-imports --cache-dir .import_linter_cache

source: setup
	$(PYTHON) -m tools.check_source

contracts: setup-checks
	$(PYTHON) -m shard.contracts.build --check

example: setup ## Run the swap across two shards; ARGS="--rpc URL" uses a network that runs
	$(PYTHON) docs/examples/swap/swap.py $(ARGS)

bench: setup ## Run the benchmarks; ARGS="--help" tells which
	$(PYTHON) -m benchmarks $(ARGS)

compiled: setup ## Compile the rules and the simulator with mypyc into build/compiled, for bench-compiled and seeds
	$(PYTHON) -m tools.compiled

bench-compiled: compiled ## Run the benchmark of simulated networks on compiled rules
	$(ON_COMPILED) $(PYTHON) -m benchmarks simulation

seeds: setup $(if $(COMPILED),compiled) ## Simulate networks drawn from SEEDS=1000 seeds on all cores; goes on where it stopped; COMPILED=1 ARGS="--help"
	$(if $(COMPILED),$(ON_COMPILED)) $(PYTHON) -m shardnet.simulator.seeds --seeds $(or $(SEEDS),1000) $(ARGS)

mutations: setup ## Break rules on purpose and count the seeds until a simulated network notices
	$(PYTHON) -m tests.simulation.mutations $(ARGS)

receipts: setup ## Random cross-shard programs on the real EVM, with crashes; STEPS=10000 SEED=1
	$(PYTHON) -m tests.simulation.receipt_machine --steps $(or $(STEPS),10000) --seed $(or $(SEED),1)

economy: setup ## Random stakes, rewards and slashings on real executors, and against a model; STEPS=10000 SEED=1
	$(PYTHON) -m tests.simulation.economy_chain --steps $(or $(STEPS),10000) --seed $(or $(SEED),1)
	$(PYTHON) -m tests.simulation.economy_machine --steps $(or $(STEPS),10000) --seed $(or $(SEED),1)

receipts-broken: setup ## Break rules of receipts on purpose; what those programs find
	$(PYTHON) -m tests.simulation.receipt_mutations

rpc-page: setup ## Write the table of JSON-RPC methods in docs/reference/json-rpc.md anew
	$(PYTHON) -m tools.rpc_page

terminal-pictures: setup ## Draw what a terminal shows anew, for docs/images; starts a network on the usual ports
	$(PYTHON) tools/terminal_pictures.py

screenshots: setup-checks ## Draw the explorer anew, for docs/images
	$(PYTHON) -m tests.e2e.explorer.pictures

lock: ## Rewrite the lock files from requirements*.in
	@tools/lock.sh

clean: ## Remove environments, caches and builds
	rm -rf .venv .venv-vyper .venv-lock .venv-setup.* build *.egg-info .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache
