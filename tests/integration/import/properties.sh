# Sourced by run.sh. Checks that the import either carries a property over or names it in its report, and that it exits with 1 if
# it leaves data in Redis. Each group of checks has its own Redis database.

exits() { import "${@:2}"; [ $? -eq "$1" ]; } # exits CODE SOURCE OPTION…

contains() { # contains FILE PATTERN…
  local pattern
  for pattern in "${@:2}"; do grep -qE -- "$pattern" "$1" || { echo "        no $pattern in $(<"$1")"; return 1; }; done
}

reports() { contains "$scratch/$1-import.log" "${@:2}"; } # reports SOURCE PATTERN…

fails_with() { exits 1 "$1" --delete --force && reports "$@"; } # fails_with SOURCE PATTERN…

shows() { # shows API-PATH PATTERN…
  curl -sS "$RAFTQUEUE_SERVER/v1/$1" >"$scratch/output" && contains "$scratch/output" "${@:2}"
}

post() { curl -sS --fail-with-body "$RAFTQUEUE_SERVER/v1/$1" -H 'Content-Type: application/json' -d "$2"; } # post PATH BODY

retries_after_six_hours() { # retries_after_six_hours QUEUE: resumes the queue and fails its jobs, of which one is retried
  local earliest token due
  earliest="$(date -u -d '+6 hours' +%FT%T)"
  post "queues/$1/resume" '{}' >"$scratch/output" || return 1
  for token in $(post leases "{\"queues\":[\"$1\"],\"maxJobs\":2,\"waitMs\":20000}" | grep -oP '"token":\K"[^"]*"'); do
    post leases/nack "{\"nacks\":[{\"token\":$token,\"error\":\"no such host\"}]}" >"$scratch/output" || return 1
  done
  due="$(curl -fsS "$RAFTQUEUE_SERVER/v1/jobs?queue=$1&state=scheduled" | grep -oP '"runAt":"\K[^"]*')"
  [[ "$due" > "$earliest" ]] || { echo "        the retry is due at $due"; return 1; }
}

schedules_match_definitions() {
  shows schedules '"reports:kept"' '"report":"kept"' Europe/Berlin '"reports:due"' &&
    ! grep -qE 'removed|limited' "$scratch/output"
}

only_limited_scheduler_remains() {
  [ "$(redis bullmq zrange bull:reports:repeat 0 -1)" = limited ] &&
    [[ "$(redis bullmq zrange bull:reports:delayed 0 -1)" =~ ^repeat:limited:[0-9]+$ ]]
}

database=5
write bullmq schedulers
check "bullmq: a scheduler with a limit is reported" fails_with bullmq "limited"
check "bullmq: the runs of schedulers are imported as jobs" has reports "due ready,removed dead,kept dead,limited dead"
check "bullmq: schedules are imported from their definitions" schedules_match_definitions
check "bullmq: a scheduler that is not moved keeps its next run" only_limited_scheduler_remains

database=6
write bullmq settings
check "bullmq: jobs under another prefix are reported" fails_with bullmq "--prefix '\{shop\}'"
check "bullmq: --prefix imports them" exits 0 bullmq --prefix "{shop}" --delete
check "bullmq: properties that are not carried over are named" reports bullmq removeOnComplete "log lines"
check "bullmq: a queue keeps its pause and limits" shows queues/paused '"paused":true' '"concurrency":3' '"permits":7'
check "bullmq: a long backoff is kept" retries_after_six_hours paused

database=7
write celery options
check "celery: tasks under a global_keyprefix are reported" fails_with celery "--prefix 'shop/'"
check "celery: --prefix imports them" exits 0 celery --prefix shop/ --delete
check "celery: tasks with a custom sep or a reused id are imported" has options "first ready,second ready,urgent ready"
check "celery: a reserved task returns to the queue of its routing key" has routed "reserved ready"
redis celery lpush unbound '{"body":"","headers":{},"properties":{"delivery_tag":"1"}}' >"$scratch/output"
check "celery: messages in a list without a binding are reported" fails_with celery unbound

database=8
write rq killed >"$scratch/rq-killed.log" 2>&1
redis rq zadd rq:scheduler:scheduled_jobs 1 recurring >"$scratch/output"
check "rq: rq-scheduler's jobs and dropped metadata are reported" fails_with rq rq:scheduler:scheduled_jobs "meta"
check "rq: the job of a killed worker is imported" has rq-killed "killed ready,slow ready"
check "rq: a suspended queue is paused" shows queues/rq-killed '"paused":true'
check "rq: a long retry interval is kept" retries_after_six_hours rq-killed

database=9
redis sidekiq >"$scratch/output" <<'END'
LPUSH queue:unlisted '{"class":"unlisted","args":[],"jid":"1","retry_queue":"low"}'
SADD paused unlisted
SADD cron_jobs:default cron_job:default:nightly
LPUSH queue:sq|host:1:a|mail '{"class":"reserved","args":[],"jid":"2"}'
ZADD shop:schedule 1 '{"class":"namespaced","args":[],"jid":"3","queue":"namespaced"}'
ZADD retry 1 damaged
END
check "sidekiq: data of extensions and namespaces is reported" \
  fails_with sidekiq cron_jobs 'queue:sq' "--prefix 'shop'" retry_queue
check "sidekiq: a paused queue that the set of queues omits is imported" shows queues/unlisted '"paused":true' '"ready":1'
import sidekiq --prefix shop --delete
check "sidekiq: --prefix imports a namespace" has namespaced "namespaced ready"
import sidekiq --queue mail --dry-run
check "sidekiq: --queue does not hide an entry whose queue is unknown" reports sidekiq damaged

database=10
redis resque >"$scratch/output" <<'END'
SADD resque:failed_queues files_failed
RPUSH resque:files_failed '{"payload":{"class":"dead","args":[]},"exception":"IOError","error":"disk full","queue":"files"}'
ZADD resque:delayed_queue_schedule 1 1
SADD resque:workers host:1:files
SET resque:worker:host:1:files '{"queue":"files","payload":{"class":"running","args":[]}}'
RPUSH shop:queue:files '{"class":"namespaced","args":[]}'
END
check "resque: delayed, running and namespaced jobs are reported" \
  fails_with resque delayed_queue_schedule worker:host:1:files "--prefix 'shop'"
check "resque: failures that are stored by queue are imported" has files "dead dead"

imports_with_enqueue_role() { # succeeds if the waiting job is moved, and the dead job is reported and stays in Redis
  local RAFTQUEUE_SERVER="http://127.0.0.1:$((port + 4))" admin=the-admin-token-of-the-import token
  start secured "$rq" dev --nodes 1 --port $((port + 4)) --peer-port $((port + 5)) --data "$scratch/secured" --token "$admin"
  await 60 "$rq" health "$RAFTQUEUE_SERVER" >"$scratch/output" 2>&1 &&
    token="$("$rq" tokens create import --role enqueue --queue files --token "$admin")" &&
    RAFTQUEUE_TOKEN="$token" fails_with resque "1 job not moved" &&
    RAFTQUEUE_TOKEN="$admin" has files "waiting ready" && [ "$(redis resque llen resque:failed)" = 1 ]
}

database=11
redis resque >"$scratch/output" <<'END'
SADD resque:queues files
RPUSH resque:queue:files '{"class":"waiting","args":[]}'
RPUSH resque:failed '{"payload":{"class":"dead","args":[]},"exception":"IOError","error":"disk full","queue":"files"}'
END
check "resque: a token with only the enqueue role imports all but the dead jobs" imports_with_enqueue_role
unset database
