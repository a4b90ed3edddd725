#!/usr/bin/env bash
# Manages SQS queues in a three-node cluster with OpenTofu and the AWS provider: apply, plan and destroy. Each command uses
# another node. The provider polls for minutes, so this suite runs only weekly.
#
# Needs micromamba, which installs both programs from conda-forge. Set RAFTQUEUE_OPENTOFU_PREFIX to a directory to keep that
# installation between runs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
prefix="${RAFTQUEUE_OPENTOFU_PREFIX:-$scratch/conda}"
provider_version=6.46.0
rq="$scratch/bin/raftqueue"
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" TF_IN_AUTOMATION=1 TF_INPUT=0

on_failure() { tail -n 30 "$scratch/tofu.log"; }

tofu() { # tofu NODE ARGUMENT…
  AWS_ENDPOINT_URL_SQS="http://127.0.0.1:$((port + $1 - 1))" \
    "$prefix/bin/tofu" -chdir="$scratch/project" "${@:2}" -no-color >"$scratch/tofu.log" 2>&1
}

has_setting() { "$rq" queues --json | grep -qF "$1"; } # has_setting JSON

has_no_queues() { local queues && queues="$("$rq" queues --json)" && ! grep -q '"name"' <<<"$queues"; }

[ -x "$prefix/bin/tofu" ] ||
  micromamba create -y -q -p "$prefix" --override-channels -c conda-forge opentofu=1.11.5 \
    "terraform-provider-aws=$provider_version" >"$scratch/install.log" 2>&1 ||
  abort "micromamba installs OpenTofu and the provider" "$scratch/install.log"

# The package stores the provider under the host name of Terraform's registry, but OpenTofu looks under that of its own, which
# `tofu providers` prints. With -plugin-dir, `tofu init` downloads nothing.
mkdir "$scratch/project" && cp tests/integration/opentofu/main.tf "$scratch/project"
tofu 1 providers || abort "OpenTofu reads the configuration" "$scratch/tofu.log"
address="$(sed -n 's/.*provider\[\(.*\)\].*/\1/p' "$scratch/tofu.log")"
mkdir -p "$scratch/plugins/$address"
cp -rs "$prefix"/plugins/*/hashicorp/aws/"$provider_version" "$scratch/plugins/$address"
tofu 1 init -plugin-dir="$scratch/plugins" || abort "OpenTofu finds the provider" "$scratch/tofu.log"

publish "$scratch/bin"
start_dev "$scratch/data"

check "apply creates the queues" tofu 1 apply -auto-approve
check "the visibility timeout is the queue's lease duration" has_setting '"leaseMs":600000'
check "the redrive policy names the queue's dead letter queue" has_setting '"deadLetterQueue":"orders-dead"'
check "plan finds no changes" tofu 2 plan -detailed-exitcode
check "destroy deletes the queues" tofu 3 destroy -auto-approve
check "no queue remains" has_no_queues
finish
