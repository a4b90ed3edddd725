namespace RaftQueue.Releases.Features;

/// <summary>Dead letters, bulk operations, access tokens and the audit log.</summary>
internal static class OperatorFeatures
{
    private const string Dead = "'error':'rejected','dead':true";

    public static void Fill(Stage stage)
    {
        DeadLetters(stage);
        Bulk(stage);
        Moves(stage);
        Tokens(stage);
    }

    /// <summary>Starts a bulk operation, and waits until it is done.</summary>
    public static void Operate(Stage stage, string path, string? fields = null)
    {
        string operation = $"/v1/operations/{stage.Api.Post(path, fields)["operation"]}";
        Api.WaitUntil($"{operation} is done", () => (string?)stage.Api.Get(operation)["state"] == "done");
        stage.Probe(operation);
    }

    /// <summary>Changes the jobs of a queue that match the further conditions, and waits until that is done.</summary>
    public static void Change(Stage stage, string action, string queue, string? filter = null, string? fields = null)
    {
        string conditions = filter is null ? $"'queue':'{queue}'" : $"'queue':'{queue}',{filter}";
        string change = $"'action':'{action}','filter':{{{conditions}}}";
        Operate(stage, "/v1/jobs/bulk", fields is null ? change : $"{change},{fields}");
    }

    private static void DeadLetters(Stage stage)
    {
        string queue = stage.Queue("dying");
        string far = stage.QueueApartFrom(queue, "letters-far");
        DieInto(far, "letter-moved-back");
        Operate(stage, "/v1/jobs/bulk", $"'action':'move','to':'{queue}','filter':{{'queue':'{far}'}}");
        stage.Api.Report("ack", Stage.TokenOf(stage.Api.Lease(queue)[0]));
        DieInto(far, "letter-far");
        DieInto(stage.QueueBeside(queue, "letters-near"), "letter-near");

        void DieInto(string letters, string label)
        {
            stage.Api.Call("PATCH", $"/v1/queues/{queue}", $"'deadLetterQueue':'{letters}'");
            // From version 5 on, a job with a resume state stays in its queue.
            string outcome = stage.Version >= 5 ? Dead : $"{Dead},'resumeState':{{'row':5}}";
            string id = stage.Run(queue, label, "nack", outcome, "'payload':1,'tags':['a']");
            Api.WaitUntil($"{id} has moved", () => stage.Api.Job(id)["movedTo"]?["id"] is not null);
        }
    }

    private static void Bulk(Stage stage)
    {
        string queue = stage.Queue("bulk");
        stage.Run(queue, "bulk-retried-now", "nack", "'error':'unavailable'");
        stage.Enqueue(queue, "bulk-retried", "'state':'dead','error':'rejected'");
        stage.Enqueue(queue, "bulk-deleted", "'state':'dead','error':'rejected'");
        stage.Enqueue(queue, "bulk-cancelled", "'tags':['obsolete']");
        Operate(stage, "/v1/jobs/bulk", $"'action':'retry','filter':{{'queue':'{queue}','retrying':true}}");
        Operate(stage, "/v1/jobs/bulk", $"'action':'retry','filter':{{'queue':'{queue}','type':'bulk-retried','state':'dead'}}");
        Operate(stage, "/v1/jobs/bulk", $"'action':'delete','filter':{{'queue':'{queue}','state':'dead'}}");
        Operate(stage, "/v1/jobs/bulk", $"'action':'cancel','filter':{{'queue':'{queue}','tag':'obsolete'}}");
        stage.Enqueue(queue, "redriven", "'state':'dead','error':'rejected'");
        Operate(stage, $"/v1/queues/{queue}/redrive");

        string purged = stage.Queue("purged");
        stage.Probe($"/v1/jobs/{stage.Enqueue(purged, "purged")}");
        Operate(stage, $"/v1/queues/{purged}/purge");
        stage.Api.Call("DELETE", $"/v1/queues/{stage.Queue("deleted")}");
    }

    /// <summary>Cluster version 2 moves both external jobs, version 3 only the finished one, and version 4 neither.</summary>
    private static void Moves(Stage stage)
    {
        string queue = stage.Queue("moving");
        stage.Enqueue(queue, "moved", "'payload':1,'group':'a'");
        stage.Enqueue(queue, "moved-event", "'external':true");
        string rejected = stage.Enqueue(queue, "moved-rejected-event", "'external':true");
        stage.Api.Post($"/v1/jobs/{rejected}/complete", "'error':'too expensive'");
        string target = stage.QueueApartFrom(queue, "moved");
        Operate(stage, "/v1/jobs/bulk", $"'action':'move','to':'{target}','filter':{{'queue':'{queue}'}}");
    }

    private static void Tokens(Stage stage)
    {
        Api api = stage.Api;
        string restricted = $"'roles':['read','enqueue'],'queues':['{stage.Name("wait")}*'],'expiresAt':'2100-01-01T00:00:00Z'";
        string reader = Create("reader", $"{restricted},'payloads':false");
        string[] secrets =
        [
            reader,
            Create("rotated", "'roles':['work'],'queues':['*']"),
            Create("rotated", "'roles':['work','complete'],'queues':['*']", "rotated-newer"),
            Create("revoked", "'roles':['operate'],'queues':['*']"),
        ];
        api.Call("DELETE", $"/v1/tokens/{stage.Name("revoked")}");
        stage.Recording.Probes.AddRange(secrets.Select(secret => new Request("GET", "/v1/session") { Token = secret }));
        foreach (string job in new[] { "all-options", "succeeded" })
        {
            string id = stage.Recording.Names[stage.Name(job)];
            stage.Recording.Probes.Add(new Request("GET", $"/v1/jobs/{id}") { Token = reader });
        }

        // The audit log records this denial.
        stage.Recording.Probes.Add(new Request("GET", "/v1/tokens") { Token = reader });

        string Create(string name, string fields, string? label = null) =>
            stage.Remember(
                $"token-{label ?? name}",
                (string)api.Call("POST", "/v1/tokens", $"'name':'{stage.Name(name)}',{fields}")["token"]!
            );
    }
}
