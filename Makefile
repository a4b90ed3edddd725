.PHONY: help build test soak lint audit format golden docs site sim bench packages release
SIM ?= --minutes 5
SYSTEMS ?= linux-x64 linux-arm64 osx-arm64 win-x64
PACKAGES_DIRECTORY ?= out/packages
RELEASE_DIRECTORY ?= out/release
BENCH ?= cycle --connections 16 --batch 100 --seconds 8

help: ## lists the targets
	@sed -n 's/^\([a-z]*\):.*## /\1\t/p' $(MAKEFILE_LIST)

build: ## builds everything; warnings are errors
	dotnet build -c Release

test: ## runs the tests that need only the SDK
	dotnet test -c Release

soak: ## runs the suites that have not passed for these sources; needs root and Debian; for some: make soak SUITES="memory scale"
	.ci/run soak $(SUITES)

lint: ## runs the linters and the analyzers, and fails if 'make format' would change a file
	dotnet tool restore
	dotnet csharpier check .
	tests/scripts/lint.sh
	dotnet build -c Release --no-incremental -p:RunAnalyzers=true

audit: ## checks the dependencies for known vulnerabilities; needs the registries
	tests/scripts/audit.sh

format: ## formats the C#, JavaScript, TypeScript and Python code
	dotnet tool restore
	dotnet csharpier format .
	tests/scripts/lint.sh --fix

golden: ## regenerates the golden files of the open cluster version: make golden VERSION=N
	$(if $(VERSION),,$(error Specify the cluster version: make golden VERSION=N))
	for project in Jobs Runtime; do RAFTQUEUE_GOLDEN_VERSION=$(VERSION) dotnet test -c Release tests/RaftQueue.$$project.Tests --filter Golden || exit 1; done

docs: ## regenerates the HTTP API reference from src/RaftQueue.Server/OpenApi/v1.json
	RAFTQUEUE_WRITE_DOCS=1 dotnet test -c Release tests/RaftQueue.Server.Tests --filter ThePagesAreCurrent

site: ## builds the documentation site in out/site; needs Python
	docs/site/build.sh

sim: ## injects random faults in virtual time; to replay one seed: make sim SIM="--seed 123"
	dotnet run -c Release --project jepsen-style-tests/Simulation -- $(SIM)

bench: ## load-tests the cluster of 'raftqueue dev'; for another workload: make bench BENCH="enqueue --batch 1"
	dotnet run -c Release --project src/RaftQueue -- bench $(BENCH)

packages: ## builds the NuGet libraries, the .NET tools, the wheel and the npm archive in out/packages
	packaging/packages.sh "$(PACKAGES_DIRECTORY)"

release: ## builds all artifacts of a release in out/release; for fewer systems: make release SYSTEMS=linux-x64
	packaging/release.sh "$(RELEASE_DIRECTORY)" $(SYSTEMS)
