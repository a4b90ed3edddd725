#!/usr/bin/env bash
# Generates a C# client from a node's OpenAPI document with Kiota, and runs Program.cs with that client.
#
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
export KIOTA_OFFLINE_ENABLED=true KIOTA_CLI_TELEMETRY_OPTOUT=true
app="$scratch/app"

generate() {
  dotnet tool install Microsoft.OpenApi.Kiota --version 1.38.0 --tool-path "$scratch/tools" &&
    dotnet new console --no-restore --no-update-check -o "$app" &&
    dotnet add "$app" package Microsoft.Kiota.Bundle --version 2.1.2 --no-restore &&
    curl -fsS "http://127.0.0.1:$port/openapi/v1.json" -o "$scratch/v1.json" &&
    "$scratch/tools/kiota" generate -l CSharp -d "$scratch/v1.json" -o "$app/Generated" &&
    cp tests/integration/generated-client/Program.cs "$app" &&
    dotnet build "$app" -o "$app/bin" -p:NuGetAudit=false -p:RunAnalyzers=false -p:InvariantGlobalization=true
}

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1
generate >"$scratch/output" 2>&1 || abort "the client is generated and compiles" "$scratch/output"
for form in single batch; do
  check "enqueue ($form), lease and ack" dotnet "$app/bin/app.dll" "http://127.0.0.1:$port" "$form"
done
finish
