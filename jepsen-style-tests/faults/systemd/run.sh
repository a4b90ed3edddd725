#!/usr/bin/env bash
# Runs the commands in the ```sh blocks of docs/operations/three-machines.md, unchanged, against machines that each have their own
# network and a real systemd. Two teams enqueue jobs while a cable is pulled, nodes are restarted and killed, the certificates are
# renewed and a machine is added. Every confirmed job must exist at the end. Also checks the unit's sandbox and restart rules, and
# that curl, Python and Prometheus accept the certificates.
#
# Usage: run.sh [--short]. The short form ends after step 8 of the guide, and does not need Prometheus.
#
# Needs root, cgroup2, a merged /usr, and the Debian packages systemd, iproute2, curl, jq and python3. The machines
# live in namespaces and a cgroup that are removed at the end. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/prometheus.sh
. jepsen-style-tests/faults/systemd/machines.sh
case "$*" in "" | --short) short="${1:-}" ;; *) abort "usage: run.sh [--short]" ;; esac
guide=docs/operations/three-machines.md
unit=/etc/systemd/system/raftqueue.service
teams=(billing search)
producers=()

trap 'interrupted 129' HUP # the machines have their own sessions, so they would outlive a closed terminal

stop_load() {
  touch "$scratch/work/stop"
  [ "${#producers[@]}" -eq 0 ] || wait "${producers[@]}"
  producers=()
}

clean_up() {
  [ -z "$workstation" ] || stop_load
  remove_machines
}

on_failure() { tail -30 "$scratch/output" | sed 's/^/        /'; }

# Runs commands in the guide's Bash session, whose variables and functions are kept in a file between calls.
session() { # session COMMANDS
  on_workstation timeout 400 bash -eo pipefail -c "trap 'jobs -p | xargs -r kill || true' EXIT; . ../session; $1
    { declare -p hosts job PATH \${!RAFTQUEUE_@} 2>/dev/null || true; declare -f; } >../session" \
    >"$scratch/output" 2>&1 </dev/null
}

follow() { # follow HEADING [EXPECTED…]: runs a section of the guide, whose output must match every expected pattern
  local commands expected
  commands="$(awk -v heading="## $1" '/^## / { found = ($0 == heading) }
    /^```/ { inside = ($0 == "```sh"); next } found && inside' "$guide")"
  [ -n "$commands" ] && session "$commands" || return 1
  for expected in "${@:2}"; do
    grep -qE -- "$expected" "$scratch/output" || { echo "'$expected' is missing" >>"$scratch/output"; return 1; }
  done
}

step() { # step HEADING [EXPECTED…]: a section on which the rest of the suite depends
  local failed_before=$failed
  check "guide: $1" follow "$@"
  [ "$failed" -eq "$failed_before" ] || { on_machine 1 'journalctl --lines 30 --no-pager'; finish; }
}

succeeds_on() { on_machine "$@" >"$scratch/output" 2>&1; }

property() { on_machine "$1" "systemctl show raftqueue --value --property $2"; } # property MACHINE NAME

has() { [ "$(property "$1" "$2" | tee "$scratch/output")" = "$3" ]; } # has MACHINE PROPERTY VALUE

add_machine() {
  boot_machine "$1" || abort "machine $1 boots" "$scratch/boot$1.log"
  # A build that is not a single file needs its libraries next to the executable.
  [ ! -e "$scratch/work/out/raftqueue.dll" ] ||
    tar -C "$scratch/work/out" --exclude ./raftqueue -c . | on_machine "$1" 'tar -C /usr/local/bin -x'
}

# Each team records the id of every job whose enqueue was confirmed.
start_load() {
  local team
  cp "$scratch/session" "$scratch/load-session"
  for team in "${teams[@]}"; do
    touch "$scratch/work/$team.confirmed"
    on_workstation bash -c ". ../load-session
      number=0
      while [ ! -e stop ]; do echo \$((++number)); sleep 0.02; done |
        as_team $team raftqueue enqueue $team-load - --json >>$team.confirmed; echo \$? >$team.exit" 2>"$scratch/$team.log" &
    producers+=($!)
  done
}

has_more_lines() { [ "$(wc -l <"$1")" -gt "$2" ]; }

load_continues() {
  local team file
  for team in "${teams[@]}"; do
    file="$scratch/work/$team.confirmed"
    await 90 has_more_lines "$file" $(($(wc -l <"$file") + 50)) || { cp "$scratch/$team.log" "$scratch/output"; return 1; }
  done
}

has_exactly_its_jobs() { # has_exactly_its_jobs TEAM
  session "cat ../$1.log; [ \$(cat $1.exit) = 0 ]
    as_team $1 raftqueue jobs $1-load --limit 1000000 --json | jq -r .id | sort >$1.stored
    jq -r .id $1.confirmed | sort | diff - $1.stored"
}

python_connects() {
  session '/usr/bin/python3 -c "
import ssl, urllib.request
context = ssl.create_default_context(cafile=\"cluster/client/ca.crt\")
context.verify_flags |= ssl.VERIFY_X509_STRICT # the default since Python 3.13
urllib.request.urlopen(\"https://queue1.example.org:8443/healthz/ready\", context=context)"'
}

serves_renewed_certificates() {
  session '/usr/bin/python3 -c "
import ssl
for id in 1, 2, 3:
    assert ssl.get_server_certificate((f\"queue{id}.example.org\", 8443)) == open(f\"cluster/node{id}/node.crt\").read()"'
}

is_ready() { session "await_node queue$1.example.org"; }

restarts_after_crash() {
  succeeds_on 2 'systemctl kill --signal KILL raftqueue' && await 60 has 2 NRestarts 1 && is_ready 2
}

fails_with_invalid_setting() {
  succeeds_on 3 'cd /etc/raftqueue && cp node.json /root && sed -i s/NodeId/NodeNumber/ node.json' &&
    succeeds_on 3 '! systemctl restart raftqueue' &&
    await 60 has 3 ActiveState failed && has 3 ExecMainStatus 2 && has 3 NRestarts 0 &&
    succeeds_on 3 'cp /root/node.json /etc/raftqueue && systemctl start raftqueue' && is_ready 3
}

starts_at_boot() { kill_machine 1 && boot_machine 1 && is_ready 1; }

replaces_machine() {
  kill_machine 2 && rm -rf "$scratch/machines/queue2.example.org" && add_machine 2 &&
    session 'install_node 2 queue2.example.org; await_node queue2.example.org
      until raftqueue cluster --server https://queue2.example.org:8443 | grep -E "^ +2 +voter"; do sleep 1; done'
}

stays_stopped_after_removal() {
  session 'raftqueue cluster remove 4' && await 60 has 4 ActiveState inactive && has 4 ExecMainStatus 0 && has 4 NRestarts 0
}

check_jobs_and_finish() {
  local team count
  check "both teams still enqueue jobs" load_continues
  stop_load
  for team in "${teams[@]}"; do
    count="$(wc -l <"$scratch/work/$team.confirmed")"
    check "the cluster has exactly the $count confirmed jobs of $team" has_exactly_its_jobs "$team"
  done
  finish
}

[ "$(id -u)" -eq 0 ] || abort "this suite needs root to create namespaces"
[ -n "$cgroup_root" ] || abort "this suite needs a mounted cgroup2 file system"
for command in systemd-analyze ip curl jq /usr/bin/python3; do
  command -v "$command" >/dev/null || abort "this suite needs the command $command"
done
[ -n "$short" ] || require_prometheus
publish "$scratch/work/out"
cp -r cluster-config "$scratch/work"
touch "$scratch/session" "$scratch/output"
create_workstation || abort "the workstation's network is created"
for number in 1 2 3; do add_machine "$number"; done

step "2. Create the settings, secrets and certificates"
step "3. Install and start the nodes"
step "4. Connect" '1 +voter.* yes' '2 +voter.* yes' '3 +voter.* yes' 'raftqueue\[[0-9]+\]: '
check "systemd-analyze verifies the unit" succeeds_on 1 "systemd-analyze verify --recursive-errors=no $unit"
check "the unit's exposure is at most 1.5" succeeds_on 1 "systemd-analyze security --offline=true --threshold=15 $unit"
check "the node's user cannot read /etc/raftqueue" succeeds_on 1 \
  'setpriv --reuid raftqueue --regid raftqueue --clear-groups test ! -r /etc/raftqueue/node.key'
step "5. Create tokens for two teams" forbidden "rejected, as expected" search-index
check "Python accepts the certificates" python_connects
step "Schedule backups"
check "the timer is active, and its backup is intact" succeeds_on 1 \
  'systemctl is-active raftqueue-backup.timer && raftqueue check /var/lib/raftqueue-backup/???.rq'

start_load
check "both teams enqueue jobs" load_continues
step "6. Enqueue a job"
on_workstation ip link set cable1 down
step "7. Pull the cable" succeeded 'leader node [23]'
check "node 1 is listed as unreachable" await 60 session 'raftqueue cluster | grep -E "1 +voter.* no"'
check "both teams enqueue jobs without node 1" load_continues
on_workstation ip link set cable1 up
step "8. Reconnect the cable"
[ -z "$short" ] || check_jobs_and_finish

step "9. Get an alert when a node dies" '^Node queue3.example.org:8443 of cluster production cannot be scraped'
check "Prometheus scrapes the other nodes, and raises no alert for them" [ "$(grep -c 'cluster production' "$scratch/output")" = 1 ]
step "Return to the cluster later"
# The rest must work in a new session. Only the checks of this suite need as_team.
echo '. cluster/session.sh; eval "$(. ../load-session; declare -f as_team)"' >"$scratch/session"
step "Restart the nodes"
step "Renew the certificates"
check "the nodes serve the renewed certificates" serves_renewed_certificates
check "systemd restarts a killed node" restarts_after_crash
check "systemd does not restart a node with an invalid setting" fails_with_invalid_setting
check "a node starts when its machine boots" starts_at_boot
check "a new machine replaces a lost one" replaces_machine
add_machine 4
step "Add a machine"
check "the new node is ready" is_ready 4
check "systemd does not restart a removed node" stays_stopped_after_removal
check_jobs_and_finish
