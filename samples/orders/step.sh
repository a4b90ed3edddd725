#!/bin/sh
# Runs one step of an order workflow that has a queue for each step. Start three workers in separate terminals, then
# enqueue an order:
#
#   raftqueue work payments -- samples/orders/step.sh parcels
#   raftqueue work parcels -- samples/orders/step.sh shipments
#   raftqueue work shipments -- samples/orders/step.sh delivered
#   raftqueue enqueue payments '{"order":7}'
#
# You can kill the workers at any time. The next step is enqueued exactly once, if and only if this step completes.
order="$(cat)"
# Do the real work here. It may run more than once, so put a UUID in the payload, and pass it on as an idempotency key.
echo "$RAFTQUEUE_QUEUE: $order"
echo "{\"queue\":\"$1\",\"payload\":$order}" >"$RAFTQUEUE_THEN"
