#!/usr/bin/env bash
# Mosquitto assigns half of a shared subscription's messages to a disconnected worker with a persistent session, so the connected
# worker receives three of six. This affects jobs distributed through $share/workers/jobs: the other three wait for the absent
# worker with QoS 1, and are lost with QoS 0. Mosquitto keeps that worker in its rotation.
# Do: do not use persistent sessions for workers. The connected worker then receives all six.
# Seen with Mosquitto 2.0.11 from Debian 12; 2.1.2 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'mosquitto=2.0.11*' 'mosquitto-clients=2.0.11*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
printf 'listener 0 socket\nallow_anonymous true\nuser root\n' >mosquitto.conf
chroot . mosquitto -c mosquitto.conf 2>log &
trap 'kill %1; wait; rm -rf "$work"' EXIT
until [ -S socket ]; do sleep 0.1; done

share() { # TITLE QOS [--disable-clean-session], which keeps the session of the absent worker
  local title="$1" qos="$2" absent=(-i absent "${@:3}")
  work() { chroot . mosquitto_sub --unix socket -q "$qos" -t '$share/workers/jobs' "$@" 2>>log || true; }
  work "${absent[@]}" -E # subscribes and leaves
  # shellcheck disable=SC2094 # -i names a client, not a file
  work -i present -W 3 >present &
  sleep 1
  seq 6 | chroot . mosquitto_pub --unix socket -q "$qos" -t jobs -l
  wait $!
  work "${absent[@]}" -W 1 >absent
  echo "$title, QoS $qos: $(wc -l <present) for the present worker, $(wc -l <absent) for the other one when it is back"
}
{
  share 'no session kept' 1
  share 'session kept' 1 --disable-clean-session
  share 'session kept' 0 --disable-clean-session
} | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
no session kept, QoS 1: 6 for the present worker, 0 for the other one when it is back
session kept, QoS 1: 3 for the present worker, 3 for the other one when it is back
session kept, QoS 0: 3 for the present worker, 0 for the other one when it is back
EXPECTED
