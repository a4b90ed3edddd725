# The building blocks of run.sh. A machine is a directory with its own /etc, /var and /root, and runs one node.
output="$scratch/output"

url_of() { echo "http://127.0.0.1:$((port + $1))"; } # url_of ID

data_of() { echo "$scratch/node$1/var/lib/raftqueue"; } # data_of ID

create_machine() { # [shards=N] [member_ids="ID…"] create_machine ID [SETTINGS]
  local id members=""
  for id in ${member_ids:-1 2 3}; do
    members+="{ \"Id\": $id, \"Peer\": \"127.0.0.1:$((port + 10 + id))\", \"Http\": \"$(url_of "$id")\" },"
  done
  mkdir -p "$scratch/node$1"/{etc/raftqueue,var/lib,root}
  cat >"$scratch/node$1/etc/raftqueue/node.json" <<JSON
{ "RaftQueue": { ${2:-} "ClusterId": "recovery", "NodeId": $1, "Shards": ${shards:-4}, "DataDirectory": "$(data_of "$1")",
  "Http": "$(url_of "$1")", "Peer": "127.0.0.1:$((port + 10 + $1))", "Members": [ ${members%,} ] } }
JSON
}

has_exited() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; } # has_exited PID

start_node() { # start_node ID
  (
    raftqueue serve --config "$scratch/node$1/etc/raftqueue/node.json" >>"$scratch/node$1/log" 2>&1 &
    echo $! >"$scratch/node$1/pid"
  )
}

stop_nodes() { # stop_nodes SIGNAL ID…
  local id pid pids=()
  for id in "${@:2}"; do
    [ ! -e "$scratch/node$id/pid" ] || pids+=("$(cat "$scratch/node$id/pid")")
    rm -f "$scratch/node$id/pid"
  done
  for pid in "${pids[@]}"; do has_exited "$pid" || kill "-$1" "$pid"; done
  for pid in "${pids[@]}"; do await 60 has_exited "$pid" || return 1; done
}

# The machines have neither systemd nor the user raftqueue. These functions replace the commands that need them.
systemctl() {
  case "$*" in
    "start raftqueue") start_node "${machine:?}" ;;
    "stop raftqueue") stop_nodes TERM "$machine" ;;
    *) false ;;
  esac
}

chown() { command chown "${@/#raftqueue:/$(id -u)}"; }

commands_in() { # commands_in GUIDE HEADING: prints the fenced and the indented commands of a section
  awk -v heading="$2" '/^```/ { fenced = !fenced; next }
    !fenced && /^#+ / { title = $0; sub(/^#+ /, "", title); found = (title == heading) }
    found && (fenced || /^    /)' "docs/operations/$1"
}

on() { # on ID COMMANDS: runs the commands in the machine's /root
  local root="$scratch/node$1" commands
  commands="$(sed -E "s#([ \"])/(var/lib|etc|root)/#\1$root/\2/#g; s#node([0-9]):9090#127.0.0.1:\$((port + 10 + \1))#
    s#http://node([0-9]):8080#\$(url_of \1)#" <<<"$2")"
  # A new shell is needed, because the option -e has no effect within a condition.
  [ -n "$2" ] && machine="$1" env -C "$root/root" bash -euo pipefail -c "$commands" >"$output" 2>&1 </dev/null
}

follow() { # follow GUIDE HEADING ID…: runs the commands of a section on each of the machines
  local id
  for id in "${@:3}"; do on "$id" "$(commands_in "$1" "$2")" || return 1; done
}

output_has() { grep -qE -- "$1" "$output" || { echo "'$1' is missing" >>"$output"; return 1; }; }

fails_with() { ! "${@:2}" >"$output" 2>&1 && output_has "$1"; } # fails_with PATTERN COMMAND…

require() { # require NAME COMMAND…: a check on which the rest of the suite depends
  local failed_before=$failed
  check "$@"
  [ "$failed" -eq "$failed_before" ] || finish
}

export scratch port
export -f url_of has_exited start_node stop_nodes systemctl chown await
