# Every target is a few lines; `make help` lists them. CI runs the same ones.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:

GO      := go
# sudo replaces PATH, so take the first Go that can read go.mod. On macOS it keeps HOME, where root must leave no caches.
ifneq ($(and $(SUDO_USER),$(filter install,$(MAKECMDGOALS))),)
OWN_HOME := $(shell unset HOME; echo ~)
GO := env HOME='$(OWN_HOME)' '$(shell works() { HOME='$(OWN_HOME)' "$$1" list -m >/dev/null 2>&1 && echo "$$1"; }; \
	works go || works /usr/local/go/bin/go || works "$$(sudo -niu '$(SUDO_USER)' command -v go </dev/null | tail -n 1)" || echo go)'
endif
VERSION := $(shell sed -n 's/^var version = "\(.*\)"/\1/p' main.go)
LDFLAGS := -s -w -X main.version=$(VERSION)
# Commands in tests must not reach the developer's own cluster.
unexport SHOAL_HOST
# Programs and tests are compiled in one way, so that they share what is compiled.
# Git does not tell root of a checkout that is somebody else's, and go build would fail.
export CGO_ENABLED := 0
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath -buildvcs=false
BUILD   := $(GO) build -ldflags '$(LDFLAGS)'
GOTEST  := $(GO) test
# make lint runs vet.
TEST    := $(GOTEST) -vet=off
TOOL    := $(GO) tool -modfile=internal/tools/go.mod
LINT    := $(GO) tool -modfile=internal/tools/lint/go.mod golangci-lint
# Code up to this commit is exempt from golangci-lint.
LINT_BASE := 14f17c6105bac6139b96ec7c0ade69cf21778d9b
# The last release, whose documented Go packages must stay compatible.
RELEASE := 7bf6328fdc9bdbc56bc756fec402fc204c993b45
# The releases that have a fixture. The upgrade tests start from RELEASES.
COMMIT_0.1.0 := 14f17c6105bac6139b96ec7c0ade69cf21778d9b
COMMIT_0.2.0 := da7a03ca87cf612d93f7207bdbb93940dc116a4c
COMMIT_1.0.0 := d4eb0181571bbcc9e5ae2e85821dcd3e77602222
COMMIT_1.1.0 := 927f90aa94214a98f4c13d19b1b2203a38b5c5cf
COMMIT_1.2.0 := 7bf6328fdc9bdbc56bc756fec402fc204c993b45
RELEASES := $(if $(SHOAL_FULL),1.0.0 1.1.0) 1.2.0
BUILT   := setup build
PREPARE := $(BUILT) bin/docker
# Programs that single test packages need. make builds them, so that no test's time limit includes that.
NEEDS_integration/ingress := bin/oauth2-proxy
NEEDS_integration/network := $(if $(SHOAL_FULL),bin/dockerd)
NEEDS_integration/install := bin/nfpm
NEEDS_integration/upgrade := $(RELEASES:%=bin/releases/%/shoal)
NEEDS_integration/stored := bin/releases/$(lastword $(RELEASES))/shoal
NEEDS    = $(foreach package,$(patsubst ./%,%,$(PKGS:/=)),$(NEEDS_$(package)))
PREPARE_VM := setup-vm build dist
PREPARE_TEST := setup-test build
CHECKS  := race-build
REPORTS := $(CURDIR)/bin
REPORT  := docker
export SHOAL_NOT_TESTED = $(REPORTS)/not-tested.log
GOTESTSUM := $(TOOL) gotestsum
WATCH   := $(GO) run ./internal/test/testwatch -expected .ci/skips -log $(SHOAL_NOT_TESTED) $(if $(filter 1,$(SHOAL_STRICT)),-strict)
# $(call watched,NAME,VARIABLES) is go test with a check of its skips. It keeps all output in bin/NAME.json.
watched = $(GOTESTSUM) --format $(if $(filter -v,$(ARGS)),standard-verbose,pkgname) --format-hide-empty-pkg --hide-summary skipped \
	--jsonfile $(REPORTS)/$(1).json --ignore-non-json-output-lines --raw-command -- $(WATCH) env $(2) $(TEST) -json
DEMO    := /tmp/shoal-demo
# The programs that tests run on the lab, so that no test builds its own, and where a failure keeps its logs.
BINARIES = SHOAL_TEST_LOGS=$(REPORTS)/test-logs SHOAL_LAB_ENGINE=$(ENGINE) SHOAL_BIN=$(CURDIR)/bin/shoal WEB_BIN=$(CURDIR)/bin/web LOOPCSI_BIN=$(CURDIR)/bin/loopcsi DOCKER_BIN=$(CURDIR)/bin/docker
CAMPAIGNS := TestNetworks$$|TestNetworkFaults|TestNetworkChaos|TestDisks|TestNothingIsDropped|TestStacks$$|TestFloods|TestHistories|TestCrashes|TestTransfers|TestUpgrades|TestRebalancingDropsNothing|TestRealHosts|TestDaemonsDoNotGrow|TestBuiltImage|TestRecoveryDrill|TestCanaries|AnswerAsWithSwarm
COMPARED := ServiceCreate|ServiceList|TaskList|DeployStack|OneOf5000|TenThousandTasksInAHundredNetworks|Schedule100kTasks1kNodes|Statuses2000|Update|ApplyTasks
N       ?= 5
ENGINE  ?= installed
# How many packages are started at once on real engines, and how many tests in each. Their labs then wait for
# room in integration/budget.
CORES   := $(shell getconf _NPROCESSORS_ONLN)
JOBS    ?= $(shell echo $$(($(CORES) + 2)))
PARALLEL ?= $(CORES)
PLATFORMS ?= darwin-arm64 windows-amd64
DIST_PLATFORMS ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64 windows-amd64
PREFIX  ?= /usr/local
DESTDIR ?=
FUZZTIME ?= 10s
ARGS    ?=

PACKAGES = $(shell $(GO) list ./...)
# Packages whose tests need no Docker Engine and no root.
UNIT = $(filter-out shoal/integration/%,$(PACKAGES))
# Tests that need an engine or the lab are in these files.
DOCKER_FILES = $(shell grep -rl --include='*_docker_test.go' '^//go:build docker' .)
DOCKER_PKGS = $(sort $(patsubst ./%/,%,$(dir $(DOCKER_FILES))))
DOCKER_TESTS = ^($(shell sed -n 's/^func \(Test[A-Za-z0-9_]*\).t .*/\1/p' $(DOCKER_FILES) | paste -sd '|'))$$
# make docker runs the packages of make e2e by default, the longest first. make test runs smoke.
LONGEST := $(addprefix integration/,observer volume network upgrade image install stack dashboard guide ingress service cluster compat) worker/volume
E2E_PKGS = $(LONGEST) $(filter-out $(LONGEST) integration/smoke integration/vm,$(DOCKER_PKGS))
PKGS ?= $(if $(PART),$(filter $(foreach part,$(PART),$(PKGS_$(part))),$(E2E_PKGS)),$(E2E_PKGS))

# The parts of make e2e and make test-full. Each is a list of packages for make docker, or of targets.
E2E_PARTS := engine cluster network service stack observer volume upgrade clients
PARTS := unit race $(E2E_PARTS) vm
TARGETS_unit := unit integration
TARGETS_race := race cross
TARGETS_vm   := test-vm
PKGS_engine   = $(filter-out integration/%,$(DOCKER_PKGS)) $(addprefix integration/,inprocess lab lab/loopcsi lab/shoallab)
PKGS_cluster := $(addprefix integration/,cluster chaos commandline smoke)
PKGS_network := $(addprefix integration/,network ingress)
PKGS_service := $(addprefix integration/,service autoscaling)
PKGS_stack   := $(addprefix integration/,stack chart image guide)
PKGS_observer := integration/observer
PKGS_volume  := integration/volume
PKGS_upgrade := $(addprefix integration/,upgrade stored install)
PKGS_clients := $(addprefix integration/,compat dashboard)

# each runs the given targets, also after a failure, and prints their times. verdict then reports the skips and failures.
begin = mkdir -p $(REPORTS); : >$(SHOAL_NOT_TESTED)
each = failed=$${failed-}; for target in $(1); do began=$$SECONDS; \
	$(MAKE) --no-print-directory BUILT= PREPARE= $$target || failed+=" $$target"; echo "== $$target took $$((SECONDS - began)) s"; done
verdict = sort -u $(SHOAL_NOT_TESTED); echo "== $@ took $$SECONDS s"; [ -z "$$failed" ] || { echo "FAILED:$$failed"; exit 1; }

RACE := -race -short
# Packages whose goroutines share state and whose tests are quick under the race detector.
CONCURRENT := ./internal/limit ./raftstore/state/parallel ./gossip ./raftstore ./raftstore/state ./overlay/dns \
	./manager/task/dispatcher ./manager/remote/logs ./manager/remote/relay ./manager/remote/watch ./worker/session ./worker/executor ./worker/probe \
	./worker/ingress/proxy

.PHONY: help ci modules setup setup-test setup-lint setup-vm build install dist cross image fmt lint lint-python lint-workflows vet test e2e test-full nightly test-vm smoke unit race race-short race-build integration docker swarm fixture chaos sim model bench bench-lab bench-release demo demo-down lab lab-swarm lab-down check golden fuzz cover sizes deps vuln clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

ci: ## run CI, in which an unlisted skip is a failure, or some parts: make ci PART='lint network'
	.ci/run $(PART)

modules: ## download the Go modules of shoal and of the tools of CI, with retries
	@for dir in . internal/tools internal/tools/{lint,actionlint,docker,nfpm,oauth2-proxy}; do \
		bash internal/tools/retry $(GO) mod download -modfile=$$dir/go.mod; done

setup: ## install what is missing on a bare Debian 12, and start Docker if it does not run
	@bash internal/tools/setup

setup-test: ## install only what make test needs, if that is possible
	@bash internal/tools/setup test

setup-lint: ## install only what make lint needs, if that is possible
	@bash internal/tools/setup lint

setup-vm: ## like setup, with QEMU
	@bash internal/tools/setup vm

build: ## build bin/shoal, bin/web (the sample program), bin/shoallab, bin/loopcsi and the program of the example stack
	$(BUILD) -o bin/ . ./examples/web ./integration/lab/shoallab ./integration/lab/loopcsi
	$(BUILD) -o examples/guestbook/rootfs/ ./examples/guestbook

# It writes nothing to the checkout, where root would own it, or to /tmp, where programs may not run.
install: ## install shoal with its unit, configuration file, man pages and completions: make install PREFIX=/usr DESTDIR=
	umask 022 && mkdir -p '$(DESTDIR)$(PREFIX)/bin' && work=$$(mktemp -d '$(DESTDIR)$(PREFIX)/bin/.shoal.XXXXXX') && trap 'rm -r "$$work"' EXIT && \
	$(BUILD) -o "$$work/" . && PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' bash packaging/install "$$work/shoal"

dist: bin/nfpm ## build packages, archives and checksums into bin/dist/: make dist DIST_PLATFORMS=linux-amd64
	$(BUILD) -o bin/ .
	$(MAKE) --no-print-directory cross PLATFORMS='$(DIST_PLATFORMS)'
	BIN=bin bash packaging/dist bin/dist bin/nfpm '$(VERSION)' $(DIST_PLATFORMS)

bin/nfpm: internal/tools/nfpm/go.mod
	$(GO) build -modfile=$< -o $@ github.com/goreleaser/nfpm/v2/cmd/nfpm

cross: ## build the client for macOS and Windows into bin/OS-ARCH/: make cross PLATFORMS=darwin-amd64
	for p in $(PLATFORMS); do GOOS=$${p%-*} GOARCH=$${p#*-} $(BUILD) -o bin/$$p/ .; done

bin/testcpu: $(wildcard internal/test/testcpu/*.go)
	$(BUILD) -o $@ ./internal/test/testcpu

# Debian has the docker command 20.10; the one of later engines is built.
bin/docker: internal/tools/docker/go.mod
	$(GO) build -modfile=$< -ldflags '-s -w -X github.com/docker/cli/cli/version.Version=28.5.2' -o $@ github.com/docker/cli/cmd/docker

bin/oauth2-proxy: internal/tools/oauth2-proxy/go.mod
	$(GO) build -modfile=$< -ldflags '-s -w' -o $@ github.com/oauth2-proxy/oauth2-proxy/v7

bin/releases/%/shoal:
	bash internal/tools/build-release $(or $(COMMIT_$*),$(error set COMMIT_$* in the Makefile)) $(@D)

# Debian has no Engine 29.
bin/dockerd: internal/tools/engine/go.mod
	$(GO) build -modfile=$< -tags exclude_graphdriver_btrfs -o $@ \
		-ldflags '-s -w -X github.com/moby/moby/v2/dockerversion.Version=29.0.0-dev' github.com/moby/moby/v2/cmd/dockerd

image: build setup ## build the sample image web:1 on the local engine
	rm -rf bin/image && mkdir -p bin/image/rootfs/bin
	cp bin/web bin/image/rootfs/bin/ && ln -s web bin/image/rootfs/bin/sleep
	docker build -q -t web:1 -f examples/web/Dockerfile bin/image

fmt: ## format all Go files (gofumpt, goimports)
	$(LINT) fmt ./...

lint: vet lint-python lint-workflows ## run all linters (golangci-lint only on new code), and compare the documented Go packages with the last release
	bash internal/tools/lint-new $(LINT_BASE) $(LINT)
	bash internal/tools/api-check $(RELEASE)

lint-python: setup-lint ## run flake8 and mypy on the chart postgres-ha
	@hash flake8 mypy || exec bash internal/tools/not-tested "$@: it needs flake8 and mypy"; \
	cd examples/charts/postgres-ha/image; \
	flake8 --max-line-length 140 postgres_ha; \
	mypy --strict --cache-dir $(CURDIR)/bin/mypy --package postgres_ha

lint-workflows: ## run actionlint on the GitHub workflows
	$(GO) tool -modfile=internal/tools/actionlint/go.mod actionlint .github/workflows/*.yml

vet: ## run go vet, also over the files that need an engine
	$(GO) vet -tags docker ./...

# The tests often wait, so the race build runs beside them at low priority.
# The in-process clusters leave the processors nearly idle, so the last two targets run meanwhile.
test: $(if $(BUILT),$(PREPARE_TEST)) ## run unit tests, in-process clusters, the model test, one scenario on real engines and a short race run
	@$(begin); nice -n 19 $(MAKE) --no-print-directory $(CHECKS) >$(REPORTS)/race-build.log 2>&1 & \
	$(call each,unit); \
	$(MAKE) --no-print-directory integration >$(REPORTS)/integration.log 2>&1 & \
	$(call each,smoke race-short); \
	wait $$! || failed+=" integration"; wait; cat $(REPORTS)/integration.log; $(verdict)

e2e: $(PREPARE) ## run a scenario for every capability on real engines, or some parts: make e2e PART=network
	$(if $(filter-out $(E2E_PARTS),$(PART)),$(error PART must be among: $(E2E_PARTS)))
	@$(begin); $(call each,docker); $(verdict)

test-full: $(PREPARE) ## run the slow tests, more engines and the whole race run, or some parts: make test-full PART='network vm'
	$(if $(filter-out $(PARTS),$(PART)),$(error PART must be among: $(PARTS)))
	@$(begin); export SHOAL_FULL=1; $(call each,$(addprefix part-,$(or $(PART),$(PARTS)))); $(verdict)

nightly: ## run today's part of make test-full; each has its turn
	parts=($(PARTS)); day=$$(($$(date +%s) / 86400)); \
	SHOAL_STRICT=1 $(MAKE) --no-print-directory modules test-full PART=$${parts[day % $(words $(PARTS))]}

part-%:
	@$(MAKE) --no-print-directory -k $(or $(TARGETS_$*),docker PKGS='$(PKGS_$*)' REPORT=$* JOBS=1)

smoke: $(BUILT) ## run the tutorial on three fresh hosts
	@$(BINARIES) $(call watched,$@) -tags docker -count 1 $(ARGS) ./integration/smoke

test-vm: DIST_PLATFORMS = linux-amd64
test-vm: $(PREPARE_VM) ## install the package on Debian 13 under QEMU, reboot it and cut its power: make test-vm RUN=reboot
	SHOAL_FULL=1 SHOAL_DEB=$$(echo $(CURDIR)/bin/dist/shoal_*_amd64.deb) $(BINARIES) \
	$(call watched,vm) -tags docker -count 1 -timeout 60m $(if $(RUN),-run '/($(RUN))') $(ARGS) ./integration/vm

unit: ## run the tests that need neither Docker nor root
	@$(call watched,$@) -timeout 20m $(ARGS) $(UNIT)

race: ## run the unit tests under the race detector
	@SHOAL_FULL= $(call watched,$@,CGO_ENABLED=1) $(RACE) -timeout 60m $(ARGS) $(UNIT)

race-short: ## run the concurrent packages under the race detector
	@command -v "$$($(GO) env CC)" >/dev/null || exec bash internal/tools/not-tested "$@: it needs a C compiler"; \
	SHOAL_FULL= $(call watched,$@,CGO_ENABLED=1) $(RACE) -timeout 20m $(ARGS) $(CONCURRENT)

race-build: ## compile the packages of race-short into the build cache
	@CGO_ENABLED=1 $(TEST) -race -run '^$$' $(CONCURRENT) >/dev/null

integration: ## run whole clusters in one process, the simulator and the model test
	@$(call watched,$@) -timeout 30m $(ARGS) $(filter shoal/integration/%,$(PACKAGES))

# These tests often wait, so several run at once. Results are not cached: go test cannot see changes to engines or to bin/.
# The newest engine starts a container with half the CPU time of Debian 12's, which the full tier covers.
ifeq ($(origin ENGINE),file)
docker: ENGINE = $(if $(SHOAL_FULL),installed,newest)
endif
docker: $(PREPARE) $(NEEDS) ## run tests that need a real engine or the lab: make docker PKGS=integration/network RUN=TestNetworks ENGINE=26
	$(if $(PKGS),,$(error PART must be among: $(E2E_PARTS)))
	@$(BINARIES) $(call watched,$(REPORT)) -tags docker -count 1 -p $(JOBS) -parallel $(PARALLEL) \
		-timeout $(if $(SHOAL_FULL),100m,50m) -run '$(or $(value RUN),$(DOCKER_TESTS))' $(ARGS) $(addprefix shoal/,$(PKGS))
	@$(GOTESTSUM) tool slowest --threshold 1s --jsonfile $(REPORTS)/$(REPORT).json

swarm: setup build bin/docker ## record the Docker Swarm responses that make e2e compares with
	SHOAL_FULL=1 UPDATE_GOLDEN=1 $(BINARIES) $(TEST) -tags docker -count 1 -timeout 60m -v $(ARGS) ./integration/compat

FIXTURE ?= $(lastword $(RELEASES))
fixture: setup build bin/releases/$(FIXTURE)/shoal ## record what a release stores, for integration/stored: make fixture FIXTURE=1.2.0
	SHOAL_FULL=1 $(BINARIES) $(TEST) -tags docker -count 1 -timeout 20m -v -run TestRecord ./integration/stored -record $(FIXTURE)

chaos: setup build bin/docker ## run fault injection and soak tests: make chaos RUN=TestCrashes SHOAL_ROUNDS=200
	SHOAL_CHAOS=1 $(BINARIES) $(TEST) -tags docker -p 1 -parallel 1 -count 1 -timeout 4h -v -run $(or $(RUN),'$(CAMPAIGNS)') $(ARGS) ./integration/... ./raftstore

sim: ## run simulated clusters in virtual time: make sim SEED=7 SEEDS=10 EVENTS=1000, or RUN=TestX for a soak test
	SHOAL_CHAOS=1 SIM_SEED=$(SEED) SIM_SEEDS=$(SEEDS) SIM_EVENTS=$(EVENTS) $(TEST) -count 1 -timeout 24h -v -run '$(or $(RUN),TestSeeds)' $(ARGS) ./integration/sim

model: ## look for data loss in random sequences of operations: make model SEED=1 SEEDS=200 STEPS=40, or SCRIPT=FILE
	MODEL_SEED=$(SEED) MODEL_SEEDS=$(or $(SEEDS),100) MODEL_STEPS=$(STEPS) MODEL_SCRIPT=$(abspath $(SCRIPT)) \
	$(TEST) -count 1 -timeout 24h -parallel 3 -v -run $(if $(SCRIPT),TestScripts,TestSeeds) $(ARGS) ./integration/model

# The baselines of the ingress proxy. Unpacking them starts no service.
bin/proxies:
	mkdir -p $@.tmp && cd $@.tmp && apt-get download caddy nginx && for deb in *.deb; do dpkg -x $$deb .; done
	mkdir $@ && mv $@.tmp/usr/bin/caddy $@.tmp/usr/sbin/nginx $@ && rm -r $@.tmp

bench: DIST_PLATFORMS = linux-amd64
bench: $(PREPARE_VM) bin/proxies ## run the benchmarks, each beside its baseline
	PATH="$$PATH:$(CURDIR)/bin/proxies" $(TEST) -run '^$$' -bench . -benchmem -timeout 30m $(ARGS) $(UNIT)
	$(MAKE) --no-print-directory bench-lab BUILT=
	$(MAKE) --no-print-directory bench-release
	SHOAL_GROWTH=all $(MAKE) --no-print-directory bench-release RUN=SnapshotAndRestart///tasks=1000000

bench-lab: $(BUILT) ## run the benchmarks on real engines: make bench-lab RUN=AgainstSwarm/Scale ENGINE=newest
	SHOAL_DEB=$$(compgen -G '$(CURDIR)/bin/dist/shoal_*_amd64.deb') $(BINARIES) \
	$(TEST) -p 1 -tags docker -run '^$$' -bench '$(or $(value RUN),.)' -timeout 3h $(ARGS) ./integration/...

bench-release: ## compare control plane benchmarks with the last release: make bench-release N=5 RUN=ServiceCreate
	bash internal/tools/bench-release $(RELEASE) '$(or $(RUN),Benchmark($(COMPARED))$$)' $(N) \
		./manager/api ./manager/task/orchestrator ./manager/task/allocator ./manager/task/scheduler ./manager/task/dispatcher ./raftstore ./raftstore/state

demo: image ## form a one-node cluster here; deploy, update and roll back an application, and autoscale a service
	@DEMO=$(DEMO) bash examples/demo

demo-down: ## remove what `make demo` left running
	@DEMO=$(DEMO) bash examples/demo down

lab: setup build ## form a cluster of N hosts on this machine, each with its own engine: make lab N=5 ENGINE=newest
	bin/shoallab up -n $(N) -engine $(ENGINE) -web bin/web $(ARGS)

lab-swarm: setup build ## the same with Docker Swarm, to compare with
	bin/shoallab up -n $(N) -engine $(ENGINE) -web bin/web -form swarm $(ARGS)

lab-down: ## remove the lab, and what interrupted tests left of theirs
	@test -x bin/shoallab || $(BUILD) -o bin/ ./integration/lab/shoallab
	bin/shoallab down

check: fmt lint unit race-short sizes ## what must be green before a commit

golden: ## rewrite golden files; read the diff
	UPDATE_GOLDEN=1 $(TEST) $$(grep -rl --include='*_test.go' --exclude='*_docker_test.go' UPDATE_GOLDEN . | xargs -r -n1 dirname | sort -u)

# By default, minimizing one large input may take a minute of FUZZTIME.
fuzz: ## run every fuzz target, or those whose file or name matches: make fuzz RUN=imagearchive FUZZTIME=2m
	@grep -rHo --include='*_test.go' '^func Fuzz[A-Za-z0-9]*' . | grep -E '$(RUN)' | while IFS=: read -r file f; do \
		$(TEST) -run '^$$' -fuzz "^$${f#func }$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x "$$(dirname "$$file")"; done

cover: ## test coverage by package, and bin/cover.html
	$(TEST) -coverprofile bin/cover.out $(UNIT)
	$(GO) tool cover -html bin/cover.out -o bin/cover.html

sizes: ## the longest files and functions, against the budget, and the largest packages
	$(TEST) -count 1 -run TestFilesAndFunctionsAreShort -v ./internal/test/repotest
	@git ls-files '*.go' ':!*_test.go' | xargs grep -c '' | \
		awk -F: '{ sub("/?[^/]*$$", "", $$1); lines[$$1] += $$2 } END { for (p in lines) if (lines[p] > 4000) print lines[p], "lines in package", p }' | sort -rn

deps: ## direct dependencies, how much they bring along, and what is not used
	@$(GO) list -m -f '{{if not (or .Indirect .Main)}}{{.Path}} {{.Version}}{{end}}' all
	@echo "$$($(GO) list -deps -f '{{with .Module}}{{.Path}}{{end}}' . | sort -u | wc -l) modules linked"
	$(TOOL) deadcode .

vuln: ## look the dependencies up in the vulnerability database; needs the network
	$(TOOL) govulncheck ./...

clean: ## remove what was built
	rm -rf bin
