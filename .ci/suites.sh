# shellcheck disable=SC2086,SC2034 # the paths have no spaces, and .ci/run reads the variables
# The suites, in the order in which they run, and the paths that can affect them. plan.sh sources this table.
#
#   suite NAME NEEDS COMMAND WHEN…
#
# NEEDS    what .ci/run must build first: the native "program", "both" the program and the solution, or nothing ("-")
# COMMAND  a script that ends with "N passed, N failed", or a function of .ci/run
# WHEN     "always", "soak" (only in `make soak`), or paths, to which the script's own folder is added
#
# A path is a file or a folder, and * matches any text. A change to a path that appears nowhere in this file, such as
# Directory.Build.props or tests/scripts, runs every suite except those marked "soak".

# The core consists of these suites and those marked "always".
core=(readme simulation failover partition conformance)

# These are shared by all suites, although they are inside folders that the table names.
shared=(src/RaftQueue.Server/OpenApi/v1.json src/*.{csproj,props} src/*/packages.lock.json)
# These affect only the suites marked "always" or "soak", unless the table also names them.
independent=(
  {CHANGELOG,CONTRIBUTING,SECURITY}.md {src,tests,jepsen-style-tests}/README.md docs findings cluster-config/examples
  {tests,jepsen-style-tests}/*.Tests tests/{golden,benchmarks}
  tests/integration/{aspire,aspnet-host,dotnet-apps,node-apps,opentofu,platform,python-apps,python-hosts}
  tests/integration/{resume,runtimes,site,tour}
  jepsen-style-tests/faults/memory .github site
)

node=(src/RaftQueue* tests/RaftQueue.TestKit* jepsen-style-tests/{Checkers,Harness})
http=(src/RaftQueue.Server/{Contracts,Endpoints,Http} src/RaftQueue.{JobService,Runtime/Leases})
client=(src/RaftQueue.{Client,Extensions.Hosting})
deployment=(src/RaftQueue.{Transport,Server/Hosting} src/RaftQueue/{Commands,Init})
integration=tests/integration
faults=jepsen-style-tests/faults
compatibility=jepsen-style-tests/compatibility
case "$mode" in
  core) short=" --short" minutes=1 ;;
  soak) short="" minutes="${SOAK_MINUTES:-60}" ;;
  *) short=" --short" minutes=5 ;;
esac

# These suites mostly wait, and build nothing in the tree. Except in a soak, they run in a second lane beside the suites from
# `lane_starts_at` up to `lane_ends_at`. From there on, suites depend on timing and run alone.
in_lane=(outbox guides prometheus push recovery import frameworks full-disk systemd kubernetes compose)
lane_starts_at=dashboard lane_ends_at=conformance

# The mutants and aot suites compile code, so they come early, while the compiler server of the build is still running.
suite plan        -        .ci/test-plan.sh                  always
suite format      -        check_format                      always
suite lint        -        tests/scripts/lint.sh             always
suite mutants     -        jepsen-style-tests/mutants/run.sh "${node[@]}" jepsen-style-tests/Simulation
suite aot         program  $integration/aot/run.sh           "${client[@]}"
suite tests       both     run_tests                         always
suite long-tests  both     "run_tests --filter Category=Long" always

suite dashboard   program  test_dashboard                    $integration/dashboard src/RaftQueue.Server/Dashboard "${http[@]}" \
                                                             src/RaftQueue.AspNetCore tests/RaftQueue.TestKit*
suite embedded    program  $integration/embedded/run.sh      "${node[@]}" docs/README.md docs/guides/embedded.md \
                                                             cluster-config/prometheus
suite examples    both     $integration/examples/run.sh      clients "${client[@]}" "${http[@]}" docs/guides docs/reference
suite frameworks  program  $integration/frameworks/run.sh    src/RaftQueue.{Sqs,Faktory,JobService,Runtime/Leases}
suite generated-client program $integration/generated-client/run.sh "${http[@]}"
suite guides      program  $integration/guides/run.sh        "${node[@]}" docs/README.md docs/guides docs/reference
suite import      program  $integration/import/run.sh        src/RaftQueue.{Import,Client} src/RaftQueue/Commands/Import* \
                                                             docs/guides/migration
suite outbox      program  $integration/outbox/run.sh        src/RaftQueue.{Outbox*,Testing} src/RaftQueue/{,Commands/}Relay* \
                                                             "${client[@]}" src/RaftQueue.Kafka samples/kafka docs/use-cases.md
suite prometheus  program  $integration/prometheus/run.sh    cluster-config/{prometheus,grafana} \
                                                             docs/operations/{keda,runbooks}.md \
                                                             src/RaftQueue.Server/{Hosting,Observability} \
                                                             src/RaftQueue.Runtime/Apply/JobTimes.cs src/RaftQueue/{Commands,Help}
suite push        program  $integration/push/run.sh          src/RaftQueue/{Commands,Push,Work} "${client[@]}" docs/guides/push.md
suite readme      both     $integration/readme/run.sh        README.md src/RaftQueue/{Commands,Dev,Work} "${http[@]}" \
                                                             samples/hello "${client[@]}"
suite recovery    program  $integration/recovery/run.sh      "${node[@]}" docs/operations
suite release     both     $integration/release/run.sh       packaging README.md LICENSE docs/operations/installing.md \
                                                             src/RaftQueue/{Commands,Dev,Work} src/RaftQueue.Server/Dashboard/lib
suite samples     program  $integration/samples/run.sh       samples clients "${client[@]}" src/RaftQueue/{Bench,Commands,Work} \
                                                             docs/use-cases.md tests/benchmarks/durability.sh
suite smoke       program  $integration/smoke/run.py         "${deployment[@]}"
suite typescript  program  clients/typescript/test/ci.sh     clients/typescript docs/{README,guides/typescript}.md "${http[@]}" \
                                                             samples/import/typescript docs/guides/typescript

suite previous-packages both $compatibility/packages.sh      src/RaftQueue*
suite previous-logs     both "$compatibility/logs.sh $((8 * minutes))" "${node[@]}" jepsen-style-tests/Simulation
suite upgrade     program  $faults/upgrade/run.sh            "${node[@]}"
suite upgrade-next program "$faults/upgrade/run.sh --next"   "${node[@]}"
suite simulation  -        "jepsen-style-tests/Simulation/run.sh $minutes" "${node[@]}"
suite compose     program  $faults/compose/run.sh            Dockerfile .dockerignore docker-compose.cluster.yml \
                                                             cluster-config/compose "${deployment[@]}" README.md \
                                                             docs/operations/docker-compose.md
suite failover    program  $faults/failover/run.sh           "${node[@]}"
suite fsync-error -        $faults/fsync-error/run.sh        "${node[@]}"
suite full-disk   program  $faults/full-disk/run.sh          "${node[@]}"
suite partition   program  $faults/partition/run.sh          "${node[@]}"
suite power-loss  program  "$faults/power-loss/run.sh$short" "${node[@]}"
suite systemd     program  "$faults/systemd/run.sh$short"    cluster-config/{systemd,prometheus} "${deployment[@]}" \
                                                             docs/operations/three-machines.md
suite kubernetes  program  "$faults/kubernetes/run.sh$short" cluster-config/helm docs/operations/kubernetes.md "${deployment[@]}"

suite conformance program  $integration/conformance/run.sh   clients "${client[@]}" "${http[@]}"
suite previous-clients program $compatibility/clients.sh     clients "${client[@]}" "${http[@]}"
suite python      program  clients/python/tests/ci.sh        {clients,samples,samples/import}/python docs/README.md \
                                                             docs/guides/python{.md,} "${http[@]}"
suite gray        program  "$faults/gray/run.sh$short${short:+ --plain}" "${node[@]}" \
  $integration/conformance/{dotnet,python,typescript}
suite overload    program  "$faults/overload/run.sh --runs 3${short:+ stall-https single batches}" "${node[@]}" \
  $integration/conformance/{dotnet,python,typescript}

suite resume            program $integration/resume/run.sh              soak
suite tour              program $integration/tour/run.sh                soak
suite site              -       $integration/site/run.sh                soak
suite programs          program "$integration/conformance/run.sh --scenario generated_programs --programs 300" soak
suite temporal          -       $integration/conformance/temporal/run.sh soak
suite import-current    program $integration/import/current.sh          soak
suite aspnet-host       program $integration/aspnet-host/run.sh         soak
suite dotnet-apps       program $integration/dotnet-apps/run.sh         soak
suite languages         program $integration/samples/languages.sh       soak
suite node-apps         program $integration/node-apps/run.sh           soak
suite runtimes          program $integration/runtimes/run.sh            soak
suite opentofu          program $integration/opentofu/run.sh            soak
suite outbox-mysql      program $integration/outbox/mysql.sh           soak
suite platform          program $integration/platform/run.sh            soak
suite pushers           program $integration/platform/pushers.sh        soak
suite python-apps       program $integration/python-apps/run.sh         soak
suite python-hosts      program $integration/python-hosts/run.sh        soak
suite aot-native        program "$integration/aot/run.sh --native"      soak
suite aspire            program $integration/aspire/soak.sh             soak
suite memory            program $faults/memory/run.sh                   soak
suite scale             program tests/benchmarks/scale/run.sh           soak
suite partition-mutants -       jepsen-style-tests/mutants/partition.sh soak
suite release-full      -       $integration/release/full.sh            soak
suite dockerfile        -       $faults/compose/dockerfile.sh           soak

suite partition-limit     program "$faults/partition/run.sh --limit"             soak
suite partition-5         program "$faults/partition/run.sh --nodes 5 --plain"   soak
suite partition-compose   program "$faults/partition/run.sh --compose"           soak
suite partition-compose-5 program "$faults/partition/run.sh --compose --nodes 5" soak
