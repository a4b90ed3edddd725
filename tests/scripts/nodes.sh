# Gives a suite 250 free ports, starting at $port, and runs `raftqueue dev` on them. Source it after suite.sh. Needs flock and ss.
# A suite that calls start_dev and defines its own clean_up must stop the nodes there.
dev_pid=""

# A lock keeps other suites out of the block until this suite and its child processes have exited. The blocks are below the ports
# of the xunit tests (Scratch.FreePorts) and those of outgoing connections.
reserve_ports() {
  local lock listeners
  for ((port = 10250; port < 15000; port += 250)); do
    mkdir -p "/tmp/raftqueue-ports-$port" && exec {lock}<"/tmp/raftqueue-ports-$port" || return 1
    flock -n "$lock" && listeners="$(ss -Hltn "sport >= :$port and sport < :$((port + 250))")" && [ -z "$listeners" ] && return
    exec {lock}<&-
  done
  return 1
}

# Runs the program in $scratch/bin and waits until all nodes are ready. HTTP ports start at $port, and peer ports at $port + 100.
start_dev() { # start_dev DATA-DIRECTORY [OPTION…]
  : >"$scratch/dev.log" # the log of an earlier cluster also says "ready"
  "$scratch/bin/raftqueue" dev --port "$port" --peer-port $((port + 100)) --data "$@" >"$scratch/dev.log" 2>&1 &
  dev_pid=$!
  await 120 grep -qE "nodes? ready" "$scratch/dev.log" || abort "the nodes start" "$scratch/dev.log"
}

stop_dev() { # returns the exit code of `raftqueue dev`
  local pid="$dev_pid"
  dev_pid=""
  [ -z "$pid" ] || stop_process "$pid"
}

# `raftqueue dev` logs every process that it starts. Only the last process of a node is alive.
process_of() { sed -n "s/^node $1  process \([0-9]*\)$/\1/p" "$scratch/dev.log" | tail -1; } # process_of NODE

clean_up() { stop_dev; }

reserve_ports || abort "a block of ports is free"
