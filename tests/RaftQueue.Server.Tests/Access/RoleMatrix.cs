namespace RaftQueue.Server.Tests.Access;

/// <summary>
/// Who may use each HTTP route, SQS action and Faktory command, according to the documentation. In a request, <c>$name</c> is
/// replaced by a new resource of that kind; see <see cref="MatrixResources"/>.
/// </summary>
internal static class RoleMatrix
{
    /// <summary>No token is required.</summary>
    public const string Public = "public";

    private const string Any = "read enqueue work operate backup metrics complete";
    private const string AnyForQueues = "read enqueue work operate";
    private const string Read = "read";
    private const string Enqueue = "enqueue";
    private const string Work = "work";
    private const string Operate = "operate";
    private const string Admin = "admin";
    private const string Backup = "backup";

    private const string Applied = "\"status\":\"ok\"";
    private const string NoFailedEntry = "\"Successful\":[{";
    private const string Unsupported = "UnsupportedOperation";
    private const string Arn = "arn:aws:sqs:us-east-1:000000000000:";

    /// <summary>The HTTP routes. A row for GET also applies to HEAD. The dashboard's assets are public.</summary>
    public static readonly Row[] Http =
    [
        new("GET /", Public),
        new("GET /healthz/live", Public),
        new("GET /healthz/ready", Public),
        new("GET /openapi/v1.json", Public),
        new("POST /v1/session", Any) { IsAudited = true },
        new("GET /v1/session", Any),
        new("DELETE /v1/session", Any),
        new("POST /v1/queues/{queue}/jobs", Enqueue, "{}", "$queue"),
        new("GET /v1/jobs", "read complete") { Query = "?queue=$queue&uniqueKey=k" },
        new("GET /v1/jobs/count", "read complete") { Query = "?queue=$queue&uniqueKey=k" },
        // The read role also needs the payloads permission.
        new("GET /v1/jobs/{id}/logs", Enqueue, null, "$job") { AuditedRole = Read },
        new("GET /v1/jobs/{id}", "read enqueue", null, "$job"),
        new("GET /v1/jobs/{id}/dependencies", "read enqueue work", null, "$leasedJob"),
        new("GET /v1/jobs/{id}/flow", Read, null, "$job"),
        new("PATCH /v1/jobs/{id}", Operate, """{"priority":1}""", "$job"),
        new("DELETE /v1/jobs/{id}", Operate, null, "$job"),
        new("POST /v1/jobs/{id}/retry", Operate, null, "$cancelledJob"),
        new("POST /v1/jobs/{id}/complete", "operate complete", """{"result":1}""", "$externalJob")
        {
            IsAudited = true,
            UnauditedRole = "complete",
        },
        new("GET /v1/jobs/{id}/messages", "read enqueue work", null, "$leasedJob"),
        new("POST /v1/jobs/{id}/messages", "operate complete", """{"name":"paid"}""", "$job")
        {
            IsAudited = true,
            UnauditedRole = "complete",
        },
        new("POST /v1/queues/{queue}/messages", "operate complete", """{"name":"paid","uniqueKey":"k"}""", "$queueWithKey")
        {
            IsAudited = true,
            UnauditedRole = "complete",
        },
        new("POST /v1/jobs/bulk", Operate, """{"filter":{"queue":"$queue"},"action":"cancel"}"""),
        new("GET /v1/operations/{id}", "read operate", null, "$operation"),
        new("POST /v1/leases", Work, """{"queues":["$queue"]}""") { Shows = "\"lease\":" },
        new("POST /v1/leases/ack", Work, """{"acks":[{"token":"$lease"}]}""") { Shows = Applied },
        new("POST /v1/leases/nack", Work, """{"nacks":[{"token":"$lease"}]}""") { Shows = Applied },
        new("POST /v1/leases/extend", Work, """{"extends":[{"token":"$lease","leaseMs":60000}]}""") { Shows = Applied },
        new("POST /v1/leases/release", Work, """{"releases":[{"token":"$lease"}]}""") { Shows = Applied },
        new("POST /v1/leases/reschedule", Work, """{"reschedules":[{"token":"$lease","delayMs":1}]}""") { Shows = Applied },
        new("GET /v1/leases/waiting", Read),
        new("GET /v1/queues", Read),
        new("GET /v1/queues/{queue}", Read, null, "$queue"),
        new("PUT /v1/queues/{queue}", Operate, """{"maxJobs":9}""", "$queue"),
        new("PATCH /v1/queues/{queue}", Operate, """{"maxJobs":9}""", "$queue"),
        new("DELETE /v1/queues/{queue}", Operate, null, "$queue?force=true"),
        new("POST /v1/queues/{queue}/pause", Operate, null, "$queue"),
        new("POST /v1/queues/{queue}/resume", Operate, null, "$queue"),
        new("POST /v1/queues/{queue}/purge", Operate, null, "$queue"),
        new("POST /v1/queues/{queue}/redrive", Operate, null, "$queue"),
        new("GET /v1/queues/{queue}/dead/reasons", Read, null, "$queue"),
        new("GET /v1/dead/reasons", Read),
        new("GET /v1/schedules", Read),
        new("GET /v1/schedules/{name}", Read, null, "$schedule"),
        new("PUT /v1/schedules/{name}", Operate, MatrixResources.Schedule, "$schedule"),
        new("DELETE /v1/schedules/{name}", Operate, null, "$schedule"),
        new("POST /v1/schedules/{name}/pause", Operate, null, "$schedule"),
        new("POST /v1/schedules/{name}/resume", Operate, null, "$schedule"),
        new("POST /v1/schedules/{name}/run", Operate, null, "$schedule"),
        new("POST /v1/schedules/{name}/backfill", Operate, MatrixResources.Backfill, "$schedule"),
        new("GET /v1/limits", Read),
        new("GET /v1/limits/{name}", Read, null, "$limit"),
        new("PUT /v1/limits/{name}", Operate, MatrixResources.Limit, "$limit"),
        new("DELETE /v1/limits/{name}", Operate, null, "$limit"),
        new("GET /v1/quotas", Read),
        new("GET /v1/quotas/{pattern}", Read, null, "$quota"),
        new("PUT /v1/quotas/{pattern}", Admin, """{"maxQueues":1}""", "$quota"),
        new("DELETE /v1/quotas/{pattern}", Admin, null, "$quota"),
        new("GET /v1/events", Read),
        new("GET /v1/throughput", Read),
        new("GET /v1/stats", Read),
        new("GET /v1/stats/workers", Read),
        new("GET /v1/stats/dependents", Read),
        new("GET /v1/stats/schedules", Read),
        new("GET /metrics", "read metrics"),
        new("GET /v1/audit", Read) { NeedsAllQueues = true },
        new("GET /v1/tokens", Admin),
        new("POST /v1/tokens", Admin, """{"name":"created","roles":["read"],"queues":["*"]}"""),
        new("DELETE /v1/tokens/{name}", Admin, null, "$token"),
        new("GET /v1/cluster", Read),
        new("GET /v1/cluster/backup", Backup),
        new("POST /v1/cluster/checkpoint", Admin),
        new("POST /v1/cluster/upgrade", Admin),
        new("POST /v1/cluster/leader", Admin, """{"to":1}"""),
        new("POST /v1/cluster/members", Admin, """{"id":4,"peer":"127.0.0.1:1","http":"http://127.0.0.1:2"}"""),
        new("DELETE /v1/cluster/members/{id}", Admin, null, "4"), // the member that the previous row adds
    ];

    public static readonly Row[] Sqs =
    [
        new("SendMessage", Enqueue, """{"QueueUrl":"$queue","MessageBody":"m"}"""),
        new("SendMessageBatch", Enqueue, """{"QueueUrl":"$queue","Entries":[{"MessageBody":"m"}]}""") { Shows = NoFailedEntry },
        new("ReceiveMessage", Work, """{"QueueUrl":"$queue"}""") { Shows = "ReceiptHandle" },
        new("DeleteMessage", Work, """{"QueueUrl":"q-any","ReceiptHandle":"$lease"}"""),
        new("DeleteMessageBatch", Work, """{"QueueUrl":"q-any","Entries":[{"ReceiptHandle":"$lease"}]}""")
        {
            Shows = NoFailedEntry,
        },
        new("ChangeMessageVisibility", Work, """{"QueueUrl":"q-any","ReceiptHandle":"$lease","VisibilityTimeout":9}"""),
        new(
            "ChangeMessageVisibilityBatch",
            Work,
            """{"QueueUrl":"q-any","Entries":[{"ReceiptHandle":"$lease","VisibilityTimeout":0}]}"""
        )
        {
            Shows = NoFailedEntry,
        },
        new("GetQueueUrl", AnyForQueues, """{"QueueName":"$queue"}"""),
        new("GetQueueAttributes", AnyForQueues, """{"QueueUrl":"$queue","AttributeNames":["All"]}"""),
        new("ListQueues", AnyForQueues, """{"QueueNamePrefix":"$queue"}""") { Shows = "/q-" },
        new("ListQueueTags", "read operate", """{"QueueUrl":"$queue"}"""),
        new("ListDeadLetterSourceQueues", "read operate", """{"QueueUrl":"$queue"}"""),
        new("ListMessageMoveTasks", "read operate", $$"""{"SourceArn":"{{Arn}}$queue"}"""),
        new("CreateQueue", Operate, """{"QueueName":"q-created"}"""),
        new("SetQueueAttributes", Operate, """{"QueueUrl":"$queue","Attributes":{"DelaySeconds":"1"}}"""),
        new("DeleteQueue", Operate, """{"QueueUrl":"$queue"}"""),
        new("PurgeQueue", Operate, """{"QueueUrl":"$queue"}"""),
        new("TagQueue", Operate, """{"QueueUrl":"$queue","Tags":{"a":"b"}}"""),
        new("UntagQueue", Operate, """{"QueueUrl":"$queue","TagKeys":["a"]}"""),
        new("StartMessageMoveTask", Operate, MatrixResources.Move),
        // A test cannot keep a task running, so this request is for one that has finished.
        new("CancelMessageMoveTask", Operate, """{"TaskHandle":"$finishedTask"}""") { Outcome = Unsupported },
        new("AddPermission", Operate, """{"QueueUrl":"$queue"}""") { Outcome = Unsupported },
        new("RemovePermission", Operate, """{"QueueUrl":"$queue"}""") { Outcome = Unsupported },
    ];

    public static readonly Row[] Faktory =
    [
        new("PUSH", Enqueue, """{"jid":"pushed-1","jobtype":"t","args":[],"queue":"$queue"}"""),
        new("PUSHB", Enqueue, """[{"jid":"pushed-2","jobtype":"t","args":[],"queue":"$queue"}]""") { Shows = "{}" },
        new("FETCH", Work, "$queue") { Shows = "jobtype" },
        new("ACK", Work, """{"jid":"$leasedJob"}"""),
        new("FAIL", Work, """{"jid":"$leasedJob"}"""),
        new("BEAT", Any, """{"wid":"worker"}"""),
        new("END", Any),
        new("INFO", Read),
        new("QUEUE", Read, "LATENCY $queue"),
        new("QUEUE", Operate, "PAUSE $queue"),
        new("QUEUE", Operate, "RESUME $queue"),
        new("QUEUE", Operate, "REMOVE $queue"),
        new("MUTATE", Operate, """{"cmd":"clear","target":"dead"}""") { NeedsAllQueues = true },
        new("FLUSH", Any) { Outcome = "error", Shows = "FLUSH is refused" },
        new("TRACK", Any) { Outcome = "error", Shows = "does not support" },
        new("BATCH", Any) { Outcome = "error", Shows = "does not support" },
    ];

    /// <summary>A valid request and the roles that may make it.</summary>
    /// <param name="Name">The method and route pattern, the SQS action or the Faktory command.</param>
    /// <param name="Roles">The roles other than <c>admin</c> that suffice, separated by spaces.</param>
    /// <param name="Parameter">The value of the parameter in an HTTP route.</param>
    internal sealed record Row(string Name, string Roles, string? Body = null, string Parameter = "")
    {
        /// <summary>The outcome for a caller that may make the request.</summary>
        public string Outcome { get; init; } = "ok";

        /// <summary>Text in the response that shows that the request took effect.</summary>
        public string Shows { get; init; } = "";

        /// <summary>The query string with which every role suffices.</summary>
        public string Query { get; init; } = "";

        public bool NeedsAllQueues { get; init; }

        /// <summary>Whether the request is recorded even if it is allowed.</summary>
        public bool IsAudited { get; init; } = Roles is Operate or Admin or Backup;

        /// <summary>The role to which <see cref="IsAudited"/> does not apply.</summary>
        public string? UnauditedRole { get; init; }

        /// <summary>The role that an audit entry names.</summary>
        public string AuditedRole { get; init; } = Roles == Any ? "" : Roles.Split(' ')[0];

        public bool Allows(string? role) => Roles == Public || role == Admin || Roles.Split(' ').Contains(role);
    }
}
