#!/usr/bin/env bash
# Generates clients from a node's OpenAPI document with Kiota. Runs those for C# and TypeScript, and checks that the models for
# Python, PHP and Ruby can carry a JSON value.
#
# Needs curl, node and npm. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
export KIOTA_OFFLINE_ENABLED=true KIOTA_CLI_TELEMETRY_OPTOUT=true
here=tests/integration/generated-client
app="$scratch/app"
address="http://127.0.0.1:$port"

generate() { "$scratch/tools/kiota" generate -l "$1" -d "$scratch/v1.json" -o "$2/$1"; } # generate LANGUAGE DIRECTORY

build_csharp() {
  dotnet new console --no-restore --no-update-check -o "$app" &&
    dotnet add "$app" package Microsoft.Kiota.Bundle --version 2.1.2 --no-restore &&
    generate CSharp "$app" &&
    cp $here/Program.cs "$app" &&
    dotnet build "$app" -o "$app/bin" -p:NuGetAudit=false -p:RunAnalyzers=false -p:InvariantGlobalization=true
}

build_typescript() {
  cp $here/{client.ts,package.json,package-lock.json} "$scratch" &&
    npm ci --prefix "$scratch" --no-audit --no-fund --ignore-scripts &&
    generate TypeScript "$scratch" || return 1
  # The OpenAPI document mentions the one type error in Kiota's code, which concerns a filter's state.
  env -C "$scratch" node_modules/.bin/tsc --strict --skipLibCheck --module nodenext --target es2022 --types node client.ts \
    >"$scratch/type-errors"
  ! grep -vF "JobState[]" "$scratch/type-errors" && [ -f "$scratch/client.js" ]
}

# Kiota omits a property without a type in these languages, so the model must write its additional data.
can_carry_json() { # can_carry_json LANGUAGE
  local model file
  generate "$1" "$scratch" >"$scratch/output" 2>&1 || { cat "$scratch/output" && return 1; }
  for model in $models; do
    file="$(find "$scratch/$1" -ipath '*/models/*' -type f | awk -F / -v model="$model" '
      { name = tolower($NF); gsub(/_|\..*/, "", name) } name == tolower(model)')"
    [ -f "$file" ] && grep -qiE 'write_?additional_?data' "$file" || { echo "$model has no additional data." && return 1; }
  done
}

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1
{
  dotnet tool install Microsoft.OpenApi.Kiota --version 1.38.0 --allow-roll-forward --tool-path "$scratch/tools" &&
    curl -fsS "$address/openapi/v1.json" -o "$scratch/v1.json" && build_csharp && build_typescript
} >"$scratch/output" 2>&1 || abort "the clients are generated and compile" "$scratch/output"
for form in single batch; do
  check "C#: enqueue ($form), lease and ack" dotnet "$app/bin/app.dll" "$address" "$form"
  check "TypeScript: enqueue ($form), lease and ack" node "$scratch/client.js" "$address" "$form"
done

# The request models that have a field for any JSON value.
models="JobSpec JobRetry JobChange FollowUp Ack ExtendsExtends Reschedule Completion NewMessage NewMessageByUniqueKey"
for language in Python PHP Ruby; do
  check "$language: the models can carry a payload or a result" can_carry_json "$language"
done
finish
