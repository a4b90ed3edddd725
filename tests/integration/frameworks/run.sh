#!/usr/bin/env bash
# Runs unmodified frameworks against a three-node cluster through its SQS and Faktory front ends. Celery (from Debian), NestJS and
# faktory-worker (from npm) must run their tasks, even while the leader is killed with kill -9. In addition, two AWS SDKs, one for
# each SQS protocol, exercise every action.
#
# Needs node, npm and the Debian packages python3-boto3, python3-celery and python3-pycurl. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
suite="$PWD/tests/integration/frameworks"
rq="$scratch/bin/raftqueue"
export NODE="127.0.0.1:$port" RUNS="$scratch/celery.runs" RAFTQUEUE_SERVER="http://127.0.0.1:$port" FAKTORY_PORT="$((port + 10))"
export PYTHONDONTWRITEBYTECODE=1 NODE_NO_WARNINGS=1 AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any
touch "$RUNS" "$scratch/nest.runs" "$scratch/faktory.runs"
python=(env -C "$suite/celery" /usr/bin/python3) # only Debian's Python finds Debian's packages
node=(env -C "$scratch/node" node)
running=()

clean_up() {
  [ "${#running[@]}" -eq 0 ] || kill "${running[@]}" 2>/dev/null
  stop_dev
  wait
}

on_failure() { tail -n 20 "$scratch"/*.log; }

start() { # start NAME COMMAND…
  local name="$1"
  shift
  "$@" >"$scratch/$name.log" 2>&1 &
  running+=($!)
}

ran() { [ "$(grep -cx -- "$3" "$scratch/$1.runs")" -eq "$2" ]; } # ran FRAMEWORK TIMES LINE

# all_ran FRAMEWORK NAME COUNT: each of the COUNT tasks ran at least once
all_ran() { [ "$(grep -x "$2 [0-9]*" "$scratch/$1.runs" | sort -u | wc -l)" -eq "$3" ]; }

ran_some() { grep -q "one of a hundred" "$scratch/$1.runs"; }

# Node 2 is the leader when this is called. The clients are connected to node 1.
kill_leader() {
  kill -0 "$celery_sends" && kill -0 "$nest_sends" && kill -0 "$faktory_sends" && kill -9 "$(process_of 2)"
}

sdk() { # sdk NAME COMMAND…: counts one check for each line that the command prints
  local name="$1" outcome action
  shift
  "$@" >"$scratch/$name.log" 2>&1
  check "$name tries all actions" test $? -eq 0 -a "$(wc -l <"$scratch/$name.log")" -eq 17
  while read -r outcome action; do check "$name: $action" test "$outcome" = ok; done <"$scratch/$name.log"
}

cp -r "$suite/node" "$scratch/node"
npm ci --prefix "$scratch/node" --no-audit --no-fund --ignore-scripts >"$scratch/npm.log" 2>&1 &
npm=$!
publish "$scratch/bin"
wait "$npm" || abort "npm installs its packages" "$scratch/npm.log"
start_dev "$scratch/data" --faktory "$FAKTORY_PORT" --restart

"$rq" queues set nest --lease 30s >"$scratch/queue.log" 2>&1 || abort "the queue for NestJS is created" "$scratch/queue.log"
start celery "${python[@]}" -m celery -A tasks worker --concurrency 2 --loglevel info
celery=$!
start nest "${node[@]}" nest.cjs work "$scratch/nest.runs"
start faktory "${node[@]}" faktory.cjs work "$scratch/faktory.runs"
await 60 grep -q " ready\.$" "$scratch/celery.log" || abort "Celery's worker starts" "$scratch/celery.log"
await 60 grep -q "^ready$" "$scratch/nest.log" || abort "NestJS starts" "$scratch/nest.log"
await 60 grep -q "^ready$" "$scratch/faktory.log" || abort "faktory-worker starts" "$scratch/faktory.log"

check "Celery publishes tasks of all kinds" "${python[@]}" send.py all-kinds
check "Celery publishes fifty tasks" "${python[@]}" send.py "one of fifty" 50
check "NestJS sends messages" "${node[@]}" nest.cjs send "one of ten" 10
check "NestJS sends a message that will fail" "${node[@]}" nest.cjs send "fails once" 1
check "NestJS sends a delayed message" "${node[@]}" nest.cjs send delayed 1
check "a Faktory client pushes jobs" "${node[@]}" faktory.cjs send "one of ten" 10
check "a Faktory client pushes a delayed job" "${node[@]}" faktory.cjs send delayed 1
sdk boto3 "${python[@]}" actions.py
sdk client-sqs "${node[@]}" actions.cjs
check "Celery: fifty tasks run" await 60 all_ran celery "one of fifty" 50
check "Celery: a task that retries itself runs three times" await 60 ran celery 3 "is retried"
check "Celery: a task is delayed for longer than the visibility timeout" await 60 ran celery 1 waits
check "NestJS: ten messages are handled" await 60 all_ran nest "one of ten" 10
check "NestJS: a message is redelivered after its handler fails" await 60 all_ran nest "fails once" 1
check "NestJS: a delayed message is handled" await 60 all_ran nest delayed 1
check "faktory-worker: ten jobs run" await 60 all_ran faktory "one of ten" 10
check "faktory-worker: the delayed job runs" await 60 all_ran faktory delayed 1

check "leadership is transferred to node 2" "$rq" cluster leader 2
"${python[@]}" send.py "one of a hundred" 100 >"$scratch/send-celery.log" 2>&1 &
celery_sends=$!
"${node[@]}" nest.cjs send "one of a hundred" 100 >"$scratch/send-nest.log" 2>&1 &
nest_sends=$!
"${node[@]}" faktory.cjs send "one of a hundred" 100 >"$scratch/send-faktory.log" 2>&1 &
faktory_sends=$!
await 60 ran_some celery && await 60 ran_some nest && await 60 ran_some faktory
check "the leader is killed while the clients publish" kill_leader
check "Celery publishes a hundred tasks during the failover" wait "$celery_sends"
check "NestJS sends a hundred messages during the failover" wait "$nest_sends"
check "a Faktory client pushes a hundred jobs during the failover" wait "$faktory_sends"
check "Celery: all hundred tasks run" await 60 all_ran celery "one of a hundred" 100
check "NestJS: all hundred messages are handled" await 60 all_ran nest "one of a hundred" 100
check "faktory-worker: all hundred jobs run" await 60 all_ran faktory "one of a hundred" 100

check "Celery: one task ran once" ran celery 1 once
check "Celery: the delayed task ran once" ran celery 1 waits
check "Celery: no task ran early" ran celery 0 early
check "Celery: the task that failed ran once" ran celery 1 fails
check "Celery stops on SIGTERM" stop_process "$celery"
finish
