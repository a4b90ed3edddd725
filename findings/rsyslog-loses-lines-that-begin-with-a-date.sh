#!/usr/bin/env bash
# Over plain TCP, rsyslog loses the line "2026-07-01 12:00:00 mail is up", and splits "12 jobs are left" into "jobs are lef" and
# "t". This affects logs that are sent directly, as with "program | nc". A leading number is interpreted as an RFC 6587 frame
# length, even if no space follows it.
# Do: set supportOctetCountedFraming="off" for that input, which preserves all lines.
# Seen with rsyslog 8.2302.0 from Debian 12; 8.2504.0 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'rsyslog=8.2302.0*' coreutils)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
mkdir -p dev var/spool/rsyslog
cp -a /dev/null /dev/urandom dev/
cat >rsyslog.conf <<'CONFIG'
module(load="imtcp")
template(name="line" type="string" string="%rawmsg%\n")
input(type="imtcp" address="127.0.0.1" port="0" listenPortFileName="/usual.port" ruleset="usual")
input(type="imtcp" address="127.0.0.1" port="0" listenPortFileName="/off.port" ruleset="off" supportOctetCountedFraming="off")
ruleset(name="usual") { action(type="omfile" file="/usual" template="line") }
ruleset(name="off") { action(type="omfile" file="/off" template="line") }
CONFIG
trap 'kill %1; wait; rm -rf "$work"' EXIT
chroot . rsyslogd -n -f /rsyslog.conf -i /pid >log 2>&1 &
until [ -s usual.port ] && [ -s off.port ]; do sleep 0.1; done
for input in usual off; do
  for line in 'mail is down' '2026-07-01 12:00:00 mail is up' '12 jobs are left' 'end'; do
    echo "$line" >"/dev/tcp/127.0.0.1/$(cat $input.port)"
    sleep 0.5
  done
  until grep -q end $input; do sleep 0.1; done
  echo "$input: $(paste -sd '|' $input)"
done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
usual: mail is down|jobs are lef|t|end
off: mail is down|2026-07-01 12:00:00 mail is up|12 jobs are left|end
EXPECTED
