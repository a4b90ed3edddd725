#!/usr/bin/env bash
# Builds the quick start's application from `dotnet new web` and locally packed packages, and runs scenarios.py against it.
#
# Needs the .NET SDK, python3, and root to mount a small disk. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/prometheus.sh
. tests/integration/embedded/packages.sh
here=tests/integration/embedded

clean_up() {
  for mounted in "$scratch"/{small,overlay,layers}; do
    ! mountpoint -q "$mounted" || umount "$mounted"
  done
  remove_packages
}

sed -n '/^## Inside an ASP.NET Core application/,$p' docs/README.md |
  awk '/^```/ { if (inside) exit; inside = ($0 == "```csharp"); next } inside' >"$scratch/Program.cs"
check "the quick start has at most 15 lines of code" [ "$(grep -c . "$scratch/Program.cs")" -le 15 ]
# The scenarios pause queues and schedules through the dashboard, which is read-only in the quick start.
sed -i 's|MapRaftQueueDashboard("/jobs"|&, o => o.AccessProvider = async _ => new() { CanOperate = true }|' "$scratch/Program.cs"
pack Client Extensions.Hosting Embedded AspNetCore Hangfire Outbox Testing >"$log" 2>&1 || abort "the packages are built" "$log"
# The Hangfire application also shows that two packages with the server's assemblies can be used together.
{
  build empty "" && build quick-start "$scratch/Program.cs" RaftQueue.{Embedded,AspNetCore}@"$version" &&
    build hangfire $here/HangfireProgram.cs RaftQueue.{Embedded,Hangfire,Testing}@"$version" Hangfire.NetCore@1.8.25 &&
    build shop $here/ShopProgram.cs RaftQueue.{Embedded,Hangfire,Outbox}@"$version" Hangfire.NetCore@1.8.25 \
      Microsoft.{EntityFrameworkCore.{Design,Sqlite},AspNetCore.OpenApi,Extensions.ApiDescription.Server}@11.0.0 &&
    dotnet tool install dotnet-ef --version 11.0.0 --tool-path "$scratch/tools"
} >"$log" 2>&1 || abort "the applications build" "$log"
check "the application gets no exporter" [ -z "$(find "$scratch/quick-start" -name 'OpenTelemetry.Exporter*')" ]
publish "$scratch/bin"
mkdir "$scratch/small" && mount -t tmpfs -o size=100m none "$scratch/small" || abort "a small disk is mounted"
layers="$scratch/layers"
mkdir "$layers" "$scratch/overlay" && mount -t tmpfs none "$layers" && mkdir "$layers"/{l,u,w} &&
  mount -t overlay -o "lowerdir=$layers/l,upperdir=$layers/u,workdir=$layers/w" none "$scratch/overlay" ||
  abort "an overlay is mounted"

for scenario in idle_footprint crashes_overlap_and_move restore deleted_directory full_disk blocked_thread_pool \
  redeployment overlay tools_beside_the_application tools_without_the_application tools_with_a_cluster; do
  check "${scenario//_/ }" python3 -B $here/scenarios.py "$scratch" "$port" "$scenario"
done

check "the application gets no package of the next .NET release, and no prerelease" \
  [ -z "$(grep -E '"((System|Microsoft)\.[^/"]*/12\.|[^/"]*/[0-9.]+-)' "$scratch"/{quick-start,hangfire}/App.deps.json |
    grep -v "$version")" ]
require_prometheus
rm -rf "$scratch"/small/*
# The oldest OpenTelemetry that the guide names, and one that is newer than the server's, each with its exporter's version.
for versions in 1.18.0/1.18.0-beta.1 1.21.0/1.20.1-beta.1; do
  sdk="${versions%/*}"
  build "metrics-$sdk" $here/MetricsProgram.cs RaftQueue.Embedded@"$version" OpenTelemetry.Extensions.Hosting@"$sdk" \
    OpenTelemetry.Exporter.Prometheus.AspNetCore@"${versions#*/}" >"$log" 2>&1 || abort "the monitored application builds" "$log"
  check "the cluster's alerts work with OpenTelemetry $sdk" \
    python3 $here/alerts.py "$scratch/metrics-$sdk" "$scratch/small" "$port"
done
finish
