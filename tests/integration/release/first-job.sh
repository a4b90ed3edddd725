#!/usr/bin/env bash
# Waits for the cluster on port 8001, runs COMMANDS, and checks that they have completed a job with the README's payload.
#
# Usage: first-job.sh COMMANDS
set -eo pipefail
curl -fs --retry 180 --retry-delay 1 --retry-all-errors http://127.0.0.1:8001/healthz/ready
eval "$1"
curl -fsS 'http://127.0.0.1:8001/v1/jobs?queue=mail&state=succeeded&fields=payload' | grep -F '{"to":"ada@example.org"}'
