namespace RaftQueue.Help;

/// <summary>The examples at the end of each help page.</summary>
internal static class Examples
{
    private static readonly Dictionary<string, string[]> All = new(StringComparer.Ordinal)
    {
        ["raftqueue"] = ["raftqueue dev", """raftqueue enqueue mail '{"to":"ada@example.org"}'""", "raftqueue work mail -- cat"],
        ["raftqueue dev"] = ["raftqueue dev", "raftqueue dev --nodes 1 --port 9001 --data /tmp/queue"],
        ["raftqueue init"] =
        [
            "raftqueue init queue1.example.org queue2.example.org queue3.example.org",
            "raftqueue init --add queue4.example.org",
            "raftqueue init --renew --load-balancer queue.example.org",
        ],
        ["raftqueue serve"] =
        [
            "raftqueue serve --config node1.json",
            "raftqueue serve --config node1.json --RaftQueue:MemoryBudgetMiB=2048",
        ],
        ["raftqueue enqueue"] =
        [
            """raftqueue enqueue mail '{"to":"ada@example.org"}' --delay 5m""",
            "seq 1000 | raftqueue enqueue numbers -",
            "raftqueue enqueue approvals --external --unique-key order-7 --expire-after 7d",
        ],
        ["raftqueue import"] =
        [
            "raftqueue import sidekiq redis://127.0.0.1:6379/0 --dry-run",
            "raftqueue import celery redis://127.0.0.1:6379/0 --queue mail --delete",
        ],
        ["raftqueue work"] =
        [
            "raftqueue work mail -- sh -c 'mail=$(cat); echo \"sent $mail\"'",
            "raftqueue work urgent mail --concurrency 4 --drain -- wc -c",
        ],
        ["raftqueue job"] = ["raftqueue job 000acgdqb9sfm00014pk000001", "raftqueue job 000acgdqb9sfm00014pk000001 --wait 30s"],
        ["raftqueue job logs"] =
        [
            "raftqueue job logs 000acgdqb9sfm00014pk000001",
            "raftqueue job logs 000acgdqb9sfm00014pk000001 --json",
        ],
        ["raftqueue job cancel"] =
        [
            "raftqueue job cancel 000acgdqb9sfm00014pk000001",
            "raftqueue job cancel 000acgdqb9sfm00014pk000001 --json",
        ],
        ["raftqueue job retry"] =
        [
            "raftqueue job retry 000acgdqb9sfm00014pk000001",
            "raftqueue job retry 000acgdqb9sfm00014pk000001 --json",
        ],
        ["raftqueue job change"] =
        [
            "raftqueue job change 000acgdqb9sfm00014pk000001 --priority 9",
            """raftqueue job change 000acgdqb9sfm00014pk000001 '{"to":"bob@example.org"}'""",
        ],
        ["raftqueue job complete"] =
        [
            """raftqueue job complete 000acgdqb9sfm00014pk000001 --result '{"by":"ada"}'""",
            "raftqueue job complete --queue approvals --unique-key order-7 --error 'over budget'",
        ],
        ["raftqueue job send"] =
        [
            """raftqueue job send 000acgdqb9sfm00014pk000001 --name paid --payload '{"cents":900}'""",
            "raftqueue job send --queue orders --unique-key order-7 --name shipped --key evt_7",
        ],
        ["raftqueue job messages"] =
        [
            "raftqueue job messages 000acgdqb9sfm00014pk000001",
            "raftqueue job messages 000acgdqb9sfm00014pk000001 --json",
        ],
        ["raftqueue jobs"] =
        [
            "raftqueue jobs mail --state dead --order state",
            "raftqueue jobs --retrying",
            "raftqueue jobs --state ready --state leased --newest --limit 10",
        ],
        ["raftqueue jobs count"] = ["raftqueue jobs count mail --state dead", "raftqueue jobs count --failed-after 2h"],
        ["raftqueue jobs return"] =
        [
            "raftqueue jobs return mail-dead --created-after 2h",
            "raftqueue jobs return mail-dead --type invoice --dry-run",
        ],
        ["raftqueue jobs move"] =
        [
            "raftqueue jobs move mail --state dead --to mail-review",
            "raftqueue jobs move mail --tag newsletter --to newsletters",
        ],
        ["raftqueue jobs retry"] =
        [
            "raftqueue jobs retry mail --failed-after 2h --dry-run",
            "raftqueue jobs retry --type invoice --state dead",
            "raftqueue jobs retry mail --retrying",
        ],
        ["raftqueue jobs cancel"] =
        [
            "raftqueue jobs cancel mail --state scheduled",
            "raftqueue jobs cancel --tag campaign-7",
            "raftqueue jobs cancel events --holds-group",
        ],
        ["raftqueue jobs delete"] = ["raftqueue jobs delete mail --state dead", "raftqueue jobs delete --all"],
        ["raftqueue queues"] = ["raftqueue queues", "raftqueue queues --json"],
        ["raftqueue queues purge"] = ["raftqueue queues purge mail", "raftqueue queues purge mail --json"],
        ["raftqueue queues stats"] = ["raftqueue queues stats", "raftqueue queues stats mail --period hour --sort failure-rate"],
        ["raftqueue queues redrive"] = ["raftqueue queues redrive mail", "raftqueue queues redrive mail --json"],
        ["raftqueue queues pause"] = ["raftqueue queues pause mail", "raftqueue queues pause mail --json"],
        ["raftqueue queues resume"] = ["raftqueue queues resume mail", "raftqueue queues resume mail --json"],
        ["raftqueue queues set"] =
        [
            "raftqueue queues set mail --concurrency 5 --rate 10/s",
            "raftqueue queues set mail --rate none --max-jobs 1000",
            "raftqueue queues set events --on-dead hold",
        ],
        ["raftqueue queues delete"] = ["raftqueue queues delete mail", "raftqueue queues delete mail --force"],
        ["raftqueue limits"] = ["raftqueue limits", "raftqueue limits --json"],
        ["raftqueue limits set"] =
        [
            "raftqueue limits set stripe --concurrency 5 --rate 10/s --burst 2",
            "raftqueue limits set 'customer:*' --concurrency 2",
        ],
        ["raftqueue limits cancel-holders"] =
        [
            "raftqueue limits cancel-holders stripe",
            "raftqueue limits cancel-holders 'customer:*' --queue reports",
        ],
        ["raftqueue limits delete"] = ["raftqueue limits delete stripe", "raftqueue limits delete 'customer:*'"],
        ["raftqueue quotas"] = ["raftqueue quotas", "raftqueue quotas --json"],
        ["raftqueue quotas set"] =
        [
            "raftqueue quotas set 'billing-*' --max-queues 100 --max-bytes 10GiB",
            "raftqueue quotas set 'billing-*' --max-queues none",
        ],
        ["raftqueue quotas delete"] = ["raftqueue quotas delete 'billing-*'", "raftqueue quotas delete thumbnails"],
        ["raftqueue schedules"] = ["raftqueue schedules", "raftqueue schedules --prefix billing: --queue invoices --json"],
        ["raftqueue schedules set"] =
        [
            """raftqueue schedules set report --cron "0 5 * * *" --time-zone Europe/Berlin --queue reports '{"kind":"daily"}'""",
            "raftqueue schedules set billing:42 --every-months 1 --start-at 2030-01-31T09:00Z --queue invoices --if-absent",
            "raftqueue schedules set billing:42 --end-at now",
        ],
        ["raftqueue schedules backfill"] =
        [
            "raftqueue schedules backfill report --from 2026-03-01T00:00 --to 2026-03-08T00:00",
            "raftqueue schedules backfill report --from 2026-03-01T00:00Z --to now --dry-run",
        ],
        ["raftqueue schedules show"] = ["raftqueue schedules show report", "raftqueue schedules show report --json"],
        ["raftqueue schedules run"] = ["raftqueue schedules run report", "raftqueue schedules run report --json"],
        ["raftqueue schedules pause"] = ["raftqueue schedules pause report", "raftqueue schedules pause report --json"],
        ["raftqueue schedules resume"] = ["raftqueue schedules resume report", "raftqueue schedules resume report --json"],
        ["raftqueue schedules delete"] = ["raftqueue schedules delete report", "raftqueue schedules delete report --json"],
        ["raftqueue cluster"] = ["raftqueue cluster", "raftqueue cluster --server http://127.0.0.1:8002"],
        ["raftqueue cluster add"] =
        [
            "raftqueue cluster add 4 --peer node4:9090 --http http://node4:8080",
            "raftqueue cluster add 4 --peer 127.0.0.1:9004 --http http://127.0.0.1:8004",
        ],
        ["raftqueue cluster remove"] =
        [
            "raftqueue cluster remove 2",
            "raftqueue cluster remove 2 --server http://127.0.0.1:8003",
        ],
        ["raftqueue cluster upgrade"] =
        [
            "raftqueue cluster upgrade --dry-run",
            "raftqueue cluster upgrade --server http://node1:8080",
        ],
        ["raftqueue cluster leader"] = ["raftqueue cluster leader 2", "raftqueue cluster leader 2 --shard 0"],
        ["raftqueue tokens"] = ["raftqueue tokens", "raftqueue tokens --json"],
        ["raftqueue tokens create"] =
        [
            "TOKEN=$(raftqueue tokens create billing --role enqueue --role work --queue 'billing-*')",
            "raftqueue tokens create support --role read --queue '*' --payloads --expires-in 90d",
        ],
        ["raftqueue tokens rotate"] =
        [
            "TOKEN=$(raftqueue tokens rotate billing)",
            "raftqueue tokens rotate billing --expires-in 30d",
        ],
        ["raftqueue tokens revoke"] = ["raftqueue tokens revoke billing --older", "raftqueue tokens revoke billing"],
        ["raftqueue audit"] = ["raftqueue audit", "raftqueue audit --limit 10000 --json"],
        ["raftqueue backup"] =
        [
            "raftqueue backup /backup/monday.rq --server http://node1:8080,http://node2:8080",
            "raftqueue backup - | gzip > monday.rq.gz",
            "raftqueue backup --from /var/lib/raftqueue survivor.rq",
        ],
        ["raftqueue restore"] =
        [
            "raftqueue restore monday.rq --config node1.json",
            "raftqueue restore monday.rq --config node1.json --without-tokens",
            "RaftQueue__DataDirectory=/var/lib/copy raftqueue restore monday.rq --config node1.json",
        ],
        ["raftqueue check"] = ["raftqueue check .raftqueue/node1", "raftqueue check monday.rq"],
        ["raftqueue health"] = ["raftqueue health http://127.0.0.1:8001", "raftqueue health http://127.0.0.1:8001/healthz/live"],
        ["raftqueue bench"] = ["raftqueue bench --seconds 5", "raftqueue bench cycle --jobs 10000 --connections 16"],
        ["raftqueue top"] = ["raftqueue top", "raftqueue top --json"],
        ["raftqueue events"] = ["raftqueue events", "raftqueue events mail --json"],
        ["raftqueue relay"] =
        [
            "raftqueue relay postgres://shop:secret@127.0.0.1/shop",
            "raftqueue relay --print-schema postgres | psql shop",
        ],
        ["raftqueue completion"] =
        [
            "source <(raftqueue completion bash)",
            "raftqueue completion fish > ~/.config/fish/completions/raftqueue.fish",
        ],
        ["raftqueue bench disk"] = ["raftqueue bench disk", "raftqueue bench disk /var/lib --seconds 5"],
    };

    public static IReadOnlyList<string> Of(string command) => All.GetValueOrDefault(command, []);
}
