# Sourced by run.sh after properties.sh. Checks that the import respects what the source's workers would consult before they run a
# job: cancellation, saved progress, expiry and the next run of a schedule. Versions that have no package are imitated.

remains() { [ "$(redis "${@:2}")" = "$1" ]; } # remains COUNT SOURCE COMMAND…

is_dead() { has "$1" "brief dead" >"$scratch/output"; } # is_dead QUEUE

# The iterable jobs of Sidekiq 8.1.7, and the batches, expiry and encryption of Sidekiq Pro and Enterprise.
database=15
redis sidekiq >"$scratch/output" <<END
LPUSH queue:iterable '{"class":"fresh","args":[],"jid":"f1"}'
LPUSH queue:iterable '{"class":"interrupted","args":[],"jid":"i1"}'
LPUSH queue:iterable '{"class":"batched","args":[],"jid":"b1","bid":"Zm9v"}'
LPUSH queue:iterable '{"class":"secret","args":["BAhT"],"jid":"s1","encrypt":true}'
ZADD schedule 1 '{"class":"cancelled","args":[],"jid":"c1","queue":"iterable"}'
HSET it-i1 ex 1 c 7 rt 0.5
HSET it-c1 cancelled 1798761600
LPUSH queue:expiring '{"class":"expired","args":[],"jid":"e1","expires_in":60,"expires_at":1600000000.5}'
ZADD retry 1 '{"class":"lasting","args":[],"jid":"e2","queue":"expiring","expires_at":$(($(date +%s) + 86400))}'
LPUSH queue:brief '{"class":"brief","args":[],"jid":"e3","expires_at":$(($(date +%s) + 5))}'
END
check "sidekiq: interrupted and cancelled jobs are reported" \
  fails_with sidekiq "i1: has saved progress" "c1: was cancelled" "b1: is part of a batch" "s1: has encrypted"
check "sidekiq: only the job without such state is imported" has iterable "fresh ready"
check "sidekiq: the others remain in Redis" remains 3 sidekiq llen queue:iterable
check "sidekiq: a job that has expired is dead" has expiring "expired dead,lasting ready"

database=16
redis resque >"$scratch/output" <<'END'
RPUSH resque:queue:status '{"class":"killed","args":["5f1c",{}]}' '{"class":"alive","args":["77aa",{}]}'
SADD resque:_kill 5f1c
SET resque:pause:queue:status true
END
check "resque: a job that resque-status has killed is reported" fails_with resque "killed: was cancelled"
check "resque: a paused queue that the set of queues omits is paused" shows queues/status '"paused":true' '"ready":1'

database=17
write celery revoked
check "celery: a task that the result backend lists as revoked is reported" fails_with celery "revoked-task: was cancelled"
check "celery: the revoked task is not imported" has revocations "first ready"

database=18
write rq state
check "rq: cancelled jobs and saved progress are reported" fails_with rq "cancelled: was cancelled" "resumed: has saved progress"
check "rq: only the job without such state is imported" has rq-state "first ready"
redis rq >"$scratch/output" <<'END'
HSET rq:job:brief data x origin rq-brief status queued description brief() ttl 8
RPUSH rq:queue:rq-brief brief
EXPIRE rq:job:brief 8
END
import rq --queue rq-brief --delete
keeps_ttl() { reports rq "has expired in Redis" >"$scratch/output" || await 60 is_dead rq-brief; } # A slow import finds no job.
check "rq: a job keeps its time to live" keeps_ttl

database=19
write bullmq progress
check "bullmq: a job with saved progress is reported" fails_with bullmq "resumed: has saved progress"
check "bullmq: only the job without progress is imported" has progress "first ready"

# The schedulers were created on Monday, 2035-01-01 at 10:00 UTC. The ports for Python and .NET read a pattern differently: the
# first has the seconds last, and the second requires both day fields. The third has the local time of a worker in Berlin.
database=20
scheduler() { # scheduler ID PATTERN NEXT-RUN [CREATED]
  local next created
  next="$(date -u -d "$3" +%s000)"
  created="$(date -u -d "${4:-2035-01-01 10:00}" +%s000)"
  redis bullmq >"$scratch/output" <<END
ZADD bull:ports:repeat $next $1
HSET bull:ports:repeat:$1 name $1 pattern "$2" data {} ic 1
ZADD bull:ports:delayed $((next * 4096)) repeat:$1:$next
HSET bull:ports:repeat:$1:$next name $1 data {} opts {} timestamp $created rjk $1
END
}
scheduler python "30 2 * * * 0" "2035-01-02 02:30"
scheduler dotnet "0 9 1-7 * 1" "2035-02-05 09:00"
scheduler berlin "0 9 * * *" "2035-01-02 08:00"
scheduler node "0 9 1-7 * 1" "2035-01-02 09:00"
scheduler either "0 9 1-7 * 1" "2035-01-01 09:00" "2034-12-31 10:00"
only_matching_schedules_exist() {
  shows schedules '"ports:node"' '"ports:either"' && ! grep -qE 'ports:(python|dotnet|berlin)' "$scratch/output"
}
check "bullmq: a dry run compares the next runs" exits 1 bullmq --dry-run
check "bullmq: schedules with another next run are reported" \
  fails_with bullmq "python: .*2035-01-02T02:30:00Z.*2035-01-07T00:02:30Z" "dotnet: .*next run" "berlin: .*next run"
check "bullmq: a pattern whose next run does not reveal its meaning is named" reports bullmq "1 job, for example either: .*port"
check "bullmq: only the schedules with the same next run are imported" only_matching_schedules_exist
check "bullmq: the others keep their next runs in Redis" remains 3 bullmq zcard bull:ports:delayed

check "sidekiq: a job keeps its expiry" await 60 is_dead brief
unset database
