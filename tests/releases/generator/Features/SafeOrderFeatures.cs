namespace RaftQueue.Releases.Features;

/// <summary>What cluster version 5 adds to keys and groups.</summary>
internal static class SafeOrderFeatures
{
    private const string Dead = "'error':'rejected','dead':true";
    private const string Replace = "'unique':{'key':'document','onConflict':'replace'}";

    /// <summary>More than the 16 former holders that the index of a key lists.</summary>
    private const int FormerHolders = 20;

    public static void Fill(Stage stage)
    {
        Successors(stage);
        DeadVersions(stage);
        TypedKeys(stage);
        ReusedKey(stage);
        DeduplicationKeys(stage);
        HeldGroups(stage);
        RetryInPlace(stage);
    }

    private static void Successors(Stage stage)
    {
        string queue = stage.Queue("successors");
        string token = stage.Lease(queue, stage.Enqueue(queue, "predecessor", $"'payload':1,{Replace}"));
        stage.Enqueue(queue, "successor", $"'payload':2,{Replace}");
        stage.Api.Report("nack", token, "'error':'unavailable'");
        stage.Probe($"/v1/queues/{queue}/jobs", "'unique':{'key':'document'}");
        OperatorFeatures.Change(stage, "move", queue, fields: $"'to':'{stage.Queue("successors-moved")}'");
    }

    /// <summary>Only a redrive reveals that a later success has outdated the first dead version, and not the second.</summary>
    private static void DeadVersions(Stage stage)
    {
        string queue = stage.Queue("versions", $"'deadLetterQueue':'{stage.Name("versions-dead")}'");
        stage.Run(queue, "version-outdated", "nack", Dead, $"'payload':1,{Replace}");
        stage.Run(queue, "version-succeeded", "ack", fields: $"'payload':2,{Replace}");
        OperatorFeatures.Operate(stage, $"/v1/queues/{queue}/redrive");
        stage.Run(queue, "version-latest", "nack", Dead, "'unique':{'key':'other','onConflict':'replace'}");
    }

    private static void TypedKeys(Stage stage)
    {
        string queue = stage.Queue("typed", "'uniqueBy':['/customer']");
        (string Label, string Type, string Payload)[] holders =
        [
            ("typed-export", "export", "{'customer':7}"),
            ("typed-erase", "erase", "{'customer':7}"),
            ("typed-missing-1", "export", "{'other':1}"),
            ("typed-missing-2", "export", "{'other':2}"),
        ];
        foreach ((string label, string type, string payload) in holders)
        {
            string job = $"'type':'{type}','payload':{payload}";
            stage.Remember(label, (string)stage.Api.Post($"/v1/queues/{queue}/jobs", job)["id"]!);
            stage.Probe($"/v1/queues/{queue}/jobs", job);
        }

        stage.Probe($"/v1/jobs?queue={queue}&uniqueKey=%5B7%5D");
    }

    private static void ReusedKey(Stage stage)
    {
        string queue = stage.Queue("reused");
        const string Unique = "'unique':{'key':'reused'}";
        for (int i = 0; i < FormerHolders; i++)
        {
            string id = (string)stage.Api.Post($"/v1/queues/{queue}/jobs", $"'type':'{Stage.FillerType}',{Unique}")["id"]!;
            stage.Api.Call("DELETE", $"/v1/jobs/{id}");
        }

        stage.Enqueue(queue, "reused-cancelled", Unique);
        OperatorFeatures.Change(stage, "cancel", queue, "'uniqueKey':'reused'");
        stage.Enqueue(queue, "reused-holder", Unique);
        stage.Probe($"/v1/jobs?queue={queue}&uniqueKey=reused&order=newest&limit=3");
    }

    /// <summary>One key outlasts its job, and one belongs to a duplicate of a unique job.</summary>
    private static void DeduplicationKeys(Stage stage)
    {
        string queue = stage.Queue("deduplicated");
        string removed = Send("removed", "'keepMs':0");
        stage.Api.Report("ack", stage.Lease(queue, removed));
        Api.WaitUntil($"{removed} is removed", () => stage.Api.Send(new("GET", $"/v1/jobs/{removed}")).Status == 404);
        Send("waiting", "'unique':{'key':'one'}");
        Send("duplicate", "'unique':{'key':'one'}");

        string Send(string key, string fields)
        {
            string path = $"/v1/queues/{queue}/jobs";
            stage.Probe(path, $"'jobs':[{{'deduplicationKey':'{key}'}}]");
            string id = (string)stage.Api.Post(path, $"'jobs':[{{'deduplicationKey':'{key}',{fields}}}]")["jobs"]![0]!["id"]!;
            return stage.Remember($"deduplicated-{key}", id);
        }
    }

    private static void HeldGroups(Stage stage)
    {
        string queue = stage.Queue("held", $"'onDead':'hold','deadLetterQueue':'{stage.Name("held-dead")}'");
        stage.Run(queue, "held-cancelled", "nack", Dead, "'group':'given-up'");
        OperatorFeatures.Change(stage, "cancel", queue, "'holdsGroup':true");
        stage.Run(queue, "held", "nack", Dead, "'group':'ada'");
        stage.Enqueue(queue, "held-1", "'group':'ada'");
        stage.Enqueue(queue, "held-2", "'group':'ada'");
        stage.Enqueue(queue, "group-cancelled", "'group':'obsolete'");
        OperatorFeatures.Change(stage, "cancel", queue, "'group':'obsolete'");
        stage.Probe($"/v1/jobs?queue={queue}&holdsGroup=true");
    }

    /// <summary>The retried jobs wait in enqueue order between the job that has started and the one that has not.</summary>
    private static void RetryInPlace(Stage stage)
    {
        string queue = stage.Queue("placed");
        string first = stage.Run(queue, "placed-1", "nack", Dead, "'group':'ada'");
        string second = stage.Run(queue, "placed-2", "nack", Dead, "'group':'ada'");
        stage.Run(queue, "placed-started", "nack", "'error':'unavailable'", "'group':'ada'");
        stage.Enqueue(queue, "placed-last", "'group':'ada'");
        stage.Api.Post($"/v1/jobs/{second}/retry");
        stage.Api.Post($"/v1/jobs/{first}/retry");
    }
}
