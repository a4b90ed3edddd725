#!/usr/bin/env bash
# Checks what the guides say about Quartz.NET and MassTransit, with the settings that it reads from the guides. MassTransit uses
# its in-memory transport, so this does not test its SQS transport. This suite runs weekly.
#
# Needs the .NET SDK and curl. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
rq="$scratch/bin/raftqueue"
export RAFTQUEUE_SERVER="http://127.0.0.1:$port"

printed() { grep -qxF "$1" "$scratch/probes.log"; }

guide_setting() { # guide_setting ROW NAME
  grep -F "\`$1\` |" docs/guides/migration/comparison.md | grep -oP "\`$2: \K\w+" | head -1
}

responds() { # responds STATUS METHOD PATH JSON
  [ "$(curl -s -o /dev/null -w '%{http_code}' -X "$2" "$RAFTQUEUE_SERVER/v1/$3" --json "$4")" = "$1" ]
}

key_is_held_until_finished() {
  local job
  job='{"unique":{"key":"key","onConflict":"reject","until":"'"$(guide_setting TriggerConflict.Throw until)"'"}}'
  export -f responds
  responds 201 POST queues/unique/jobs "$job" &&
    JOB="$job" "$rq" work unique --once -- bash -c 'responds 409 POST queues/unique/jobs "$JOB"' &>>"$scratch/work.log" &&
    responds 201 POST queues/unique/jobs "$job"
}

failing_schedule_creates() { # failing_schedule_creates JOBS QUEUE MAX-ATTEMPTS: counts the jobs behind three failed runs
  responds 201 PUT "schedules/$2" '{"cron":"* * * * * *","overlap":"skip","queue":"'"$2"'","job":{"maxAttempts":'"$3"'}}' ||
    return
  for _ in 1 2 3; do
    timeout 120 "$rq" work "$2" --once -- sh -c 'echo "$RAFTQUEUE_JOB_ID" >>"$0"; exit 1' "$scratch/$2" &>>"$scratch/work.log"
  done
  [ "$(wc -l <"$scratch/$2")" -eq 3 ] && [ "$(sort -u "$scratch/$2" | wc -l)" -eq "$1" ]
}

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1

check "the guide's unique key rejects a duplicate until the job has finished" key_is_held_until_finished
attempts="$(guide_setting OverlapPolicy.Skip maxAttempts)"
check "the guide's schedule fires again after each failure" \
  failing_schedule_creates 3 recipe "${attempts:-25}"
check "retries suppress a schedule" failing_schedule_creates 1 retries 25

mkdir "$scratch/probes" && cp tests/integration/dotnet-apps/*.cs "$scratch/probes"
cat >"$scratch/probes/Probes.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <NuGetAudit>false</NuGetAudit>
    <RunAnalyzers>false</RunAnalyzers>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="MassTransit" Version="[8.4.0]" />
    <PackageReference Include="Quartz" Version="[4.7.3]" />
  </ItemGroup>
</Project>
END
echo "static class Guide { public static void Configure(MassTransit.IReceiveEndpointConfigurator endpoint) {
$(grep -o 'endpoint\.[A-Za-z]* = [a-z]*;' docs/guides/migration/sqs.md)
} }" >"$scratch/probes/Guide.cs"
dotnet build -c Release -v q "$scratch/probes" -o "$scratch/out" &>"$scratch/build.log" ||
  abort "the probes compile" "$scratch/build.log"
timeout 120 dotnet "$scratch/out/Probes.dll" &>"$scratch/probes.log" || abort "the probes finish" "$scratch/probes.log"

check "Quartz rejects a duplicate of a running trigger" printed "Throw while running: rejected"
check "Quartz accepts a duplicate of a finished trigger" printed "Throw when finished: accepted"
check "Quartz fires again after each failure" printed "Skip: fired three times"
check "MassTransit publishes a fault by default" printed "MassTransit defaults: 1 published"
check "with the guide's settings, it only moves the message to the error queue" printed "MassTransit guide: 0 published"
finish
