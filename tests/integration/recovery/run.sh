#!/usr/bin/env bash
# Follows the recovery procedures in docs/operations on a cluster of three processes with four shards, and runs their commands as
# they appear in the guides. First, it destroys two of the three disks under load and recovers every job of the survivor.
#
# Other suites follow the procedures for a full disk (full-disk), a failed fsync (fsync-error), a rollback (upgrade), a replaced
# machine (systemd) and Kubernetes (kubernetes). They are in jepsen-style-tests/faults.
#
# Usage: run.sh. Needs curl and python3. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/integration/recovery/machines.sh
jobs_script="$PWD/tests/integration/recovery/jobs.py"
load_pid=""
backup_pid=""

clean_up() {
  local pid
  for pid in $load_pid $backup_pid $dev_pid; do stop_process "$pid"; done
  stop_nodes KILL 1 2 3 4 8 9
}

on_failure() { sed 's/^/        /' "$output" | tail -20; }

jobs_at() { env -C "$scratch" /usr/bin/python3 "$jobs_script" "$2" "$(url_of "$1")"; } # jobs_at ID COMMAND

passes() { jobs_at "$@" >"$output" 2>&1; } # passes ID COMMAND

is_ready() { curl -fsS --noproxy '*' "$(url_of "$1")/healthz/ready" >"$output" 2>&1 && passes "$1" shards; } # is_ready ID

has_jobs() { # has_jobs ID: whether the node's own state has every job in the file "expected"
  jobs_at "$1" ids 2>"$output" | sort | comm -13 - "$scratch/expected" >>"$output" && [ ! -s "$output" ]
}

recovers() { # recovers ID…
  local id
  for id in "$@"; do await 120 is_ready "$id" && await 60 has_jobs "$id" || return 1; done
}

expect_current_jobs() { jobs_at 1 ids | sort >"$scratch/expected" && [ -s "$scratch/expected" ]; }

add_job() { raftqueue enqueue later 1 >>"$scratch/expected" 2>"$output" && sort -o "$scratch/expected"{,}; }

has_confirmed() { [ "$(wc -l <"$scratch/confirmed")" -ge "$1" ]; } # has_confirmed COUNT

fingerprint() { (cd "$1" && find . -printf '%p %y %s %m %T@\n' | sort && find . -type f -exec sha1sum {} + | sort); }

without_privileges() { # without_privileges COMMAND…: file permissions apply even if the suite runs as root
  if [ "$(id -u)" -eq 0 ]; then setpriv --bounding-set -dac_override --inh-caps -dac_override "$@"; else "$@"; fi
}

backs_up_read_only_copy() {
  local status=0
  cp -r "$(data_of 1)" "$scratch/copy" && chmod -R a-w "$scratch/copy" || return 1
  mkdir "$scratch/copy.rq.part-0123456789abcdef0123456789abcdef"
  ! without_privileges touch "$scratch/copy/new" 2>"$output" &&
    without_privileges raftqueue check "$scratch/copy" >"$output" 2>&1 &&
    without_privileges raftqueue backup --from "$scratch/copy" "$scratch/copy.rq" --json >"$output" 2>&1 || status=1
  chmod -R u+w "$scratch/copy" && rm -r "$scratch/copy"
  [ "$status" -eq 0 ] && output_has '"takenAt":' && [ "$(echo "$scratch"/copy*)" = "$scratch/copy.rq" ]
}

distribute() { # distribute FILE NAME
  local id
  for id in 1 2 3; do [ "$1" -ef "$scratch/node$id/root/$2" ] || cp "$1" "$scratch/node$id/root/$2" || return 1; done
}

restore_survivor() { # restore_survivor ID
  distribute "$scratch/node$1/root/survivor.rq" survivor.rq &&
    follow lost-majority.md "3. Restore the backup on every node" 1 2 3 &&
    follow lost-majority.md "4. Start every node" 1 2 3
}

lose_two_disks() {
  local before
  env -C "$scratch" /usr/bin/python3 "$jobs_script" load "$(url_of 1)" >"$scratch/confirmed" 2>"$scratch/load.log" &
  load_pid=$!
  require "the load runs" await 120 has_confirmed 50
  check "a checkpoint is written" curl -fsS --noproxy '*' -o "$output" -X POST "$(url_of 1)/v1/cluster/checkpoint"
  require "the load continues" await 120 has_confirmed $(($(wc -l <"$scratch/confirmed") + 50))
  stop_nodes KILL 2 3
  rm -r "$(data_of 2)" "$(data_of 3)"
  touch "$scratch/stop"
  start_node 2 # with an empty directory, as its supervisor would
  require "the survivor lists its jobs" expect_current_jobs
  check "a directory in use is refused" fails_with 'in use. Stop its node' raftqueue backup --from "$(data_of 1)" "$scratch/no.rq"
  stop_nodes KILL 1
  wait "$load_pid"
  load_pid=""

  require "lost majority: stop every node" follow lost-majority.md "1. Stop every node" 1 2 3
  before="$(fingerprint "$(data_of 1)")"
  check "restore names the remedy for a directory" fails_with 'backup --from' \
    raftqueue restore "$(data_of 1)" --config "$scratch/node3/etc/raftqueue/node.json"
  check "restore names the remedy for a checkpoint" fails_with 'backup --from' \
    raftqueue restore "$(data_of 1)/shard-0/checkpoint" --config "$scratch/node3/etc/raftqueue/node.json"
  check "an emptied node's directory is refused" fails_with 'no usable state|not a data directory|does not exist' \
    raftqueue backup --from "$(data_of 2)" "$scratch/no.rq"
  check "a file inside the directory is refused" fails_with 'inside' raftqueue backup --from "$(data_of 1)" "$(data_of 1)/no.rq"
  check "--server is refused" fails_with 'cannot be used' \
    raftqueue backup --from "$(data_of 1)" "$scratch/no.rq" --server "$(url_of 1)"
  check "a refusal leaves no file" [ -z "$(find "$scratch" -name 'no.rq*')" ]
  check "a read-only copy can be checked and backed up" backs_up_read_only_copy
  require "lost majority: back up the survivor" follow lost-majority.md "2. Back up the surviving directory" 1
  check "the backup prints the time of the last entry" output_has 'jobs, last entry at 20'
  check "the backup warns that later writes are missing" output_has 'warning: writes after 20.* are missing'
  check "the survivor's directory is unchanged" [ "$before" = "$(fingerprint "$(data_of 1)")" ]
  require "lost majority: restore and start every node" restore_survivor 1
  require "every node has the survivor's $(wc -l <"$scratch/expected") jobs" recovers 1 2 3
  check "lost majority: check the cluster" follow lost-majority.md "5. Check the cluster" 1
  check "all jobs finish" passes 1 finish
  check "all permits are free" passes 1 permits
  check "new follow-up jobs arrive in every shard" passes 1 follow_ups
}

start_all() { start_node 1 && start_node 2 && start_node 3; }

restarts_after_crash() { add_job && stop_nodes KILL 1 2 3 && start_all && recovers 1 2 3; }

replaces_corrupt_hard_state() {
  local file
  stop_nodes TERM 3
  for file in "$(data_of 3)"/hardstate-?; do head -c "$(stat -c %s "$file")" /dev/urandom | dd of="$file" conv=notrunc status=none; done
  fails_with hardstate raftqueue check "$(data_of 3)" || return 1
  start_node 3
  await 60 grep -q 'both copies of the hard state are corrupt' "$scratch/node3/log" && stop_nodes TERM 3 &&
    mv "$(data_of 3)" "$scratch/node3/corrupt" && add_job && start_node 3 && recovers 3 1
}

moves_node() {
  stop_nodes TERM 2 && mv "$(data_of 2)" "$scratch/node2/original" && cp -r "$scratch/node2/original" "$(data_of 2)" &&
    on 2 "$(commands_in troubleshooting.md "Check a data directory" | sed "s#DIR#/var/lib/raftqueue#")" &&
    add_job && start_node 2 && recovers 2
}

# A node that has differed again after replaying its log keeps this marker for each shard in doubt.
recovers_from_doubt() {
  local agreed
  follow lost-majority.md "1. Stop every node" 1 2 3 && raftqueue check "$(data_of 2)" >"$output" 2>&1 || return 1
  agreed="$(sed -n 's#.*shard-0/checkpoint: checkpoint at index ##p' "$output" | sort -n | head -1)"
  touch "$(data_of 2)/shard-0/again-$agreed"
  follow lost-majority.md "2. Back up the surviving directory" 2 && output_has "in doubt after entry $agreed" &&
    restore_survivor 2 && recovers 1 2 3
}

restores_backup() {
  local id
  cp "$scratch/expected" "$scratch/monday.expected"
  raftqueue backup "$scratch/monday.rq" >"$output" 2>&1 && distribute "$scratch/monday.rq" monday.rq && stop_nodes TERM 1 2 3 || return 1
  for id in 1 2 3; do rm -r "$(data_of "$id")" && cp "$scratch/node$id"/{etc/raftqueue/node.json,root} || return 1; done
  on 1 "$(commands_in backup.md "Restore a backup" | head -1)" && follow three-machines.md "Restore a backup" 2 3 &&
    start_all && recovers 1 2 3
}

has_marker() { grep -rlaF ERASE-ME "$@" >"$output"; } # has_marker PATH…

erases_data() {
  local id page=../guides/security.md
  passes 1 personal_data && raftqueue backup "$scratch/before.rq" >"$output" 2>&1 && has_marker "$scratch/before.rq" &&
    follow "$page" "1. Delete the jobs" 1 && RAFTQUEUE_TOKEN="" no_proxy='*' follow "$page" "2. Write four checkpoints" 1 || return 1
  for id in 1 2 3; do
    has_marker "$(data_of "$id")" && follow "$page" "3. Empty one node at a time" "$id" && add_job && recovers "$id" 1 2 3 || return 1
  done
  raftqueue backup "$scratch/after.rq" >"$output" 2>&1 && ! has_marker "$scratch/after.rq" "$scratch"/node[123]/var/lib/raftqueue
}

replaces_node() {
  stop_nodes KILL 2 && rm -r "$(data_of 2)" && create_machine 4 '"Join": true,' && start_node 4 &&
    follow README.md "Add a node" 1 && follow README.md "Replace a node" 1 && recovers 4 1
}

# The last command of the guide keeps running, so it is started separately.
practices_with_dev() {
  local commands node1="$scratch/node1/root"
  commands="$(commands_in backup.md "Restore a backup" | tail -n +2)"
  stop_nodes KILL 1 3 4
  cp "$scratch/monday.expected" "$scratch/expected"
  RaftQueue__Shards=4 env -C "$node1" raftqueue dev --port $((port + 1)) --peer-port $((port + 11)) >"$scratch/dev.log" 2>&1 &
  dev_pid=$!
  await 120 grep -qs "nodes ready" "$scratch/dev.log" && stop_process "$dev_pid"
  RaftQueue__Shards=4 on 1 "$(head -n -1 <<<"$commands")" || return 1
  RaftQueue__Shards=4 env -C "$node1" bash -c "exec $(tail -1 <<<"$commands")" >"$scratch/dev.log" 2>&1 &
  dev_pid=$!
  recovers 1
}

# The command retries for 30 s, so it runs in the background, against a second cluster that has lost one of its two nodes.
start_backup_without_leader() {
  local id
  for id in 8 9; do shards=1 member_ids="8 9" create_machine "$id" && start_node "$id"; done
  await 120 curl -fs --noproxy '*' -o "$output" "$(url_of 9)/healthz/ready" && stop_nodes KILL 8 || return 1
  raftqueue backup "$scratch/node9/none.rq" --server "$(url_of 9)" >"$scratch/node9/backup.log" 2>&1 &
  backup_pid=$!
}

names_remedy_without_leader() {
  ! wait "$backup_pid" && backup_pid="" && cp "$scratch/node9/backup.log" "$output" && output_has no_leader &&
    output_has 'backup --from DIR FILE'
}

publish "$scratch/bin"
RAFTQUEUE_SERVER="$(url_of 1),$(url_of 2),$(url_of 3)"
export PATH="$scratch/bin:$PATH" RAFTQUEUE_SERVER
touch "$scratch/expected" "$scratch/confirmed"
for id in 1 2 3; do create_machine "$id"; done
start_all
require "a second cluster loses its majority" start_backup_without_leader
require "three nodes start" recovers 1 2 3
lose_two_disks
require "the recovered cluster lists its jobs" expect_current_jobs
require "runbook 2: all nodes restart after a crash" restarts_after_crash
require "troubleshooting: a node with corrupt hard state rejoins with an empty directory" replaces_corrupt_hard_state
require "troubleshooting: a directory is checked and moved to another machine" moves_node
require "troubleshooting: the trusted node replaces a state in doubt" recovers_from_doubt
require "backup and three machines: a backup is restored" restores_backup
check "security questions: erased data is in no node's files, and in no new backup" erases_data
require "operations: a lost node is replaced under a new ID" replaces_node
check "backup: a restore is practiced with raftqueue dev" practices_with_dev
check "a backup without a leader names the remedy" names_remedy_without_leader
finish
