# Creates a workstation and machines with a real systemd, each in its own namespaces, and connects them to a bridge. Source it
# after suite.sh, and call remove_machines before exiting. Machine N is queueN.example.org at 10.0.0.N.
cgroup_root="$(findmnt -n -t cgroup2 -o TARGET | head -1)"
cgroups="$cgroup_root/raftqueue-test-$$"
workstation=""
declare -A machines=() # the process id of each machine's `unshare`, by machine number

# Runs a command in the workstation's network, in the directory in which the guide's commands run.
on_workstation() {
  nsenter -t "$workstation" --net --mount env -i -C "$scratch/work" PATH="$scratch/bin:$PATH" HOME="$scratch" \
    MACHINES="$scratch/machines" "$@"
}

on_machine() { on_workstation ssh "root@queue$1.example.org" "$2"; } # on_machine NUMBER COMMAND

create_workstation() {
  local number
  mkdir -p "$scratch"/{bin,work,machines} "$cgroups" || return 1
  {
    echo "127.0.0.1 localhost"
    for number in 1 2 3 4; do echo "10.0.0.$number queue$number.example.org"; done
  } >"$scratch/hosts"

  # These replacements for ssh and scp enter the machine's namespaces instead of using the network.
  cat >"$scratch/bin/ssh" <<'END'
#!/usr/bin/env bash
exec nsenter -t "$(cat "$MACHINES/${1#root@}.pid")" --all env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -c "$2"
END
  cat >"$scratch/bin/scp" <<'END'
#!/usr/bin/env bash
target="${*: -1}"
for file in "${@:1:$#-1}"; do
  ssh "${target%%:*}" "cd ${target#*:} && cat >${file##*/} && chmod $(stat -c %a "$file") ${file##*/}" <"$file" || exit 1
done
END
  chmod +x "$scratch/bin"/{ssh,scp}

  unshare --net --mount sh -c 'mount --bind "$0/hosts" /etc/hosts && touch "$0/workstation" && exec sleep infinity' "$scratch" &
  workstation=$!
  await 30 test -e "$scratch/workstation" && on_workstation sh -ec 'ip link set lo up; ip link add bridge type bridge
    ip address add 10.0.0.254/24 dev bridge; ip link set bridge up'
}

has_booted() { [ "$(on_machine "$1" 'systemctl is-active multi-user.target' 2>&1)" = active ]; }

boot_machine() { # boot_machine NUMBER: creates the machine, or starts it again with its previous disk
  local host="queue$1.example.org" pid
  mkdir -p "$scratch/machines/$host/etc" "$cgroups/$1" || return 1
  # Like Debian, a machine resolves its own name to a loopback address.
  sed "s/^10.0.0.$1 /127.0.1.1 /" "$scratch/hosts" >"$scratch/machines/$host/etc/hosts"
  setsid sh -c 'echo $$ >"$0/cgroup.procs" && exec unshare --pid --mount --net --uts --ipc --cgroup --kill-child "$@"' \
    "$cgroups/$1" jepsen-style-tests/faults/systemd/boot.sh "$scratch/machines/$host" "$host" >"$scratch/boot$1.log" 2>&1 &
  machines[$1]=$!
  await 30 pgrep -P "${machines[$1]}" -x systemd >"$scratch/machines/$host.pid" || return 1
  pid="$(cat "$scratch/machines/$host.pid")"
  on_workstation sh -ec "ip link add cable$1 type veth peer name eth0 netns $pid; ip link set cable$1 master bridge up" &&
    on_machine "$1" "ip link set lo up && ip address add 10.0.0.$1/24 dev eth0 && ip link set eth0 up" &&
    await 60 has_booted "$1"
}

kill_machine() { # kill_machine NUMBER: kills every process of the machine
  on_workstation ip link delete "cable$1"
  { kill -9 "${machines[$1]}" && wait "${machines[$1]}"; } 2>/dev/null
  unset "machines[$1]"
  await 30 grep -q 'populated 0' "$cgroups/$1/cgroup.events" && find "$cgroups/$1" -depth -type d -delete
}

remove_machines() {
  local number
  for number in "${!machines[@]}"; do kill_machine "$number"; done
  [ -z "$workstation" ] || stop_process "$workstation"
  [ ! -d "$cgroups" ] || rmdir "$cgroups"
}
