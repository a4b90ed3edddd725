# The building blocks of run.sh: the guide's Bash session, the load, and the measurement of the majority.
guide=docs/operations/kubernetes.md
output="$scratch/output"
update_pods='bash "$chart/update-pods.sh" raftqueue raftqueue'

# Runs commands in the guide's Bash session, whose variables and functions are kept in a file between calls.
session() { # session COMMANDS
  on_machine timeout 600 bash -eo pipefail -c ". ../session; $1
    status=\$?; { declare -p tag chart 2>/dev/null || true; declare -f; } >../session.\$\$; mv ../session.\$\$ ../session
    exit \$status" >"$output" 2>&1 </dev/null
}

output_has() { grep -qE -- "$1" "$output" || { echo "'$1' is missing" >>"$output"; return 1; }; }

blocks() { # blocks HEADING LANGUAGE: prints the fenced code of a section of the guide
  awk -v heading="## $1" -v fence='```'"$2" '/^## / { found = ($0 == heading) }
    /^```/ { inside = ($0 == fence); next } found && inside' "$guide"
}

follow() { # follow HEADING [EXPECTED…]: runs a section of the guide, whose output must match every expected pattern
  local commands expected
  commands="$(blocks "$1" sh)"
  [ -n "$commands" ] && session "$commands" || return 1
  for expected in "${@:2}"; do output_has "$expected" || return 1; done
}

require() { # require NAME COMMAND…: a check on which the rest of the suite depends
  local failed_before=$failed
  check "$@"
  [ "$failed" -eq "$failed_before" ] || finish
}

step() { require "guide: $1" follow "$@"; } # step HEADING [EXPECTED…]

await_cluster() { session "$update_pods"; }

pod_ids() { kube get pod "${@/#/raftqueue-}" --output 'jsonpath={.items[*].metadata.uid}'; } # pod_ids ID…

take_down() { # take_down ID [VOLUME]: deletes the pod and waits until its successor is known to be unschedulable
  session "kubectl label node machine volume-${2:-$1}-; kubectl delete pod raftqueue-$1
    kubectl wait pod/raftqueue-$1 --for create --timeout 5m
    kubectl wait pod/raftqueue-$1 --for condition=PodScheduled=false --timeout 5m"
}

bring_back() { session "kubectl label node machine volume-$1="; } # bring_back ID

start_update() { # start_update COMMAND…: runs the command in the background, with its own output
  : >"$scratch/update"
  output="$scratch/update" "$@" &
  update_pid=$!
}

update_has_printed() { grep -q "$1" "$scratch/update" || ! kill -0 "$update_pid" 2>/dev/null; }

await_update() { await 300 update_has_printed "$1"; cp "$scratch/update" "$output" && output_has "$1"; } # await_update TEXT

finish_update() { wait "$update_pid" || { cp "$scratch/update" "$output"; return 1; }; }

# Ten times per second, records how many nodes are running. A replaced node is absent for much longer than that.
start_counting() {
  rm -f "$scratch/work/stop"
  on_machine bash -c 'while [ ! -e stop ]; do pgrep -cxf "/opt/raftqueue/raftqueue serve"; sleep 0.1; done >>running' &
  background=($!)
}

fewest_running() { sort -n "$scratch/work/running" | head -1; }

kept_running() { # kept_running COUNT: evaluates the counts since the previous call
  local fewest
  fewest="$(fewest_running)"
  : >"$scratch/work/running"
  echo "at one time, only $fewest nodes ran" >"$output"
  [ "${fewest:-0}" -ge "$1" ]
}

client() { # client COMMANDS: runs them as an application would, through the service and with its own token
  on_machine RAFTQUEUE_SERVER=https://raftqueue.raftqueue.svc:8443 RAFTQUEUE_CA=raftqueue-tls/ca.crt \
    RAFTQUEUE_TOKEN_FILE=raftqueue-tls/mail-token PATH="$scratch/out:$PATH" bash -eo pipefail -c "$1"
}

service_responds() { client 'raftqueue health "$RAFTQUEUE_SERVER"' >"$output" 2>&1; }

# The client records the id of every job whose enqueue was confirmed, and it exits if it cannot enqueue one.
start_load() {
  await 300 service_responds || abort "the service leads to a node" "$output"
  start_counting
  touch "$scratch/work/confirmed"
  client 'while [ ! -e stop ]; do echo $((++number)); sleep 0.05; done | raftqueue enqueue mail-load - --json >>confirmed
    touch completed' 2>"$scratch/client.log" &
  background+=($!)
}

stop_load() {
  touch "$scratch/work/stop"
  wait "${background[@]}"
}

has_more_jobs() { [ "$(wc -l <"$scratch/work/confirmed")" -gt "$1" ]; }

load_continues() {
  await 120 has_more_jobs $(($(wc -l <"$scratch/work/confirmed") + 20)) || { cp "$scratch/client.log" "$output"; return 1; }
}

has_confirmed_jobs() {
  session 'cat ../client.log; [ -e completed ]
    raftqueue jobs mail-load --limit 1000000 --json | jq -r .id | sort | diff - <(jq -r .id confirmed | sort)'
}
