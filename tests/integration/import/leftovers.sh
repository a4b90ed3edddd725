# Sourced by run.sh after properties.sh. Checks that the import reports unknown keys, unknown fields and jobs that are in no list.

database=12
write bullmq doomed
check "bullmq: completed jobs and metrics are not work" exits 0 bullmq --delete
check "bullmq: a parent that is marked as failed is dead" has parents "parent dead"
check "bullmq: a day with a step still matches either day field" shows schedules '0 9 1-31/10 \* 1-5'
redis bullmq >"$scratch/output" <<'END'
HSET bull:parents:lost name lost data {} timestamp 1
HSET bull:parents:new name new data {} timestamp 1 veto 1
LPUSH bull:parents:wait new
ZADD bull:parents:parked 1 other
END
check "bullmq: unknown data is reported" fails_with bullmq "parents:lost holds an unfinished" "unknown field veto" parents:parked
check "bullmq: --queue excludes the unknown data of other queues" exits 0 bullmq --queue children

# These keys imitate the rate limits and the key prefix of RQ 3.
database=13
redis rq >"$scratch/output" <<'END'
ZADD rq:rl:mail:rate_limited 1 held
HSET rq:job:held data x origin mail status rate_limited
HSET rq:job:new data x origin mail status queued rate_limit_key mail
RPUSH rq:queue:mail new
HSET {rq}:job:1 data x origin prefixed status queued description prefixed()
HSET {rq}:job:2 data x origin prefixed status finished
RPUSH {rq}:queue:prefixed 1
END
check "rq: unknown data is reported" fails_with rq rl:mail:rate_limited job:held "field rate_limit_key" "--prefix '\{rq\}'"
check "rq: --prefix succeeds" exits 0 rq --prefix "{rq}" --delete
check "rq: --prefix imports the jobs" has prefixed "prefixed ready"

database=14
redis sidekiq >"$scratch/output" <<'END'
LPUSH queue:tenants '{"class":"mail","args":[],"jid":"1","tenant":"acme"}'
HSET sessions:1 user ada
END
check "sidekiq: application data in the same database is not work" exits 0 sidekiq --delete
check "sidekiq: unknown keys and fields are named" reports sidekiq sessions:1 "unknown field tenant"
redis sidekiq zadd parked 1 '{"class":"mail","args":[],"jid":"2"}' >"$scratch/output"
check "sidekiq: jobs in an unknown key are reported" fails_with sidekiq parked
redis resque rpush resque:parked 1 >"$scratch/output"
check "resque: an unknown key is reported" fails_with resque resque:parked
redis celery hset unacked lost '[{"properties":{"delivery_tag":"lost"}},"","celery"]' >"$scratch/output"
check "celery: a reserved task that the index omits is reported" fails_with celery "not read: unacked"
unset database
