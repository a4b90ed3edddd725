using System.Text.Json.Nodes;

namespace RaftQueue.Releases.Features;

/// <summary>Unique keys, groups and ordered batches.</summary>
internal static class OrderFeatures
{
    public static void Fill(Stage stage)
    {
        UniqueKeys(stage);
        DerivedKeys(stage);
        Groups(stage);
        if (stage.Version >= 3)
            OrderedBatches(stage);
    }

    private static void UniqueKeys(Stage stage)
    {
        string queue = stage.Queue("unique");
        string window = $"'unique':{{'key':'window','until':'window','windowMs':{Stage.WeekMs}}}";
        stage.Run(queue, "unique-window", "ack", fields: window);
        stage.Run(queue, "unique-retrying", "nack", "'error':'unavailable'", "'unique':{'key':'retrying'}");
        stage.Run(queue, "unique-given-up", "nack", "'error':'unavailable'", "'unique':{'key':'leased','until':'leased'}");
        stage.Enqueue(queue, "unique-until-leased", "'unique':{'key':'leased','until':'leased'}");
        stage.Enqueue(queue, "unique-ready", "'unique':{'key':'ready'}");
        string debounce =
            $"'delayMs':{Stage.HourMs},'unique':{{'key':'debounced','onConflict':'replace','maxDelayMs':{Stage.WeekMs}}}";
        stage.Enqueue(queue, "unique-debounced", $"'payload':1,{debounce}");
        stage.Enqueue(queue, "unique-replaced", $"'payload':2,{debounce}");
        foreach (string key in new[] { "window", "retrying", "leased", "ready", "debounced" })
            stage.Probe($"/v1/queues/{queue}/jobs", $"'unique':{{'key':'{key}'}}");
        stage.Probe($"/v1/queues/{queue}/jobs", "'unique':{'key':'ready','onConflict':'reject'}");

        string running = stage.Queue("unique-running");
        const string Replace = "'unique':{'key':'running','onConflict':'replace'}";
        stage.Remember("unique-leased-token", stage.Lease(running, stage.Enqueue(running, "unique-leased", Replace)));
        stage.Enqueue(running, "unique-not-replaced", $"'payload':'later',{Replace}");
        stage.Probe($"/v1/queues/{running}/jobs", "'unique':{'key':'running'}");
    }

    private static void DerivedKeys(Stage stage)
    {
        string one = stage.Queue("unique-by", "'uniqueBy':['/customer']");
        string two = stage.Queue("unique-by-two", "'uniqueBy':['/customer','/order/id']");
        (string Queue, string Label, string Payload)[] holders =
        [
            (one, "unique-by-number", "{'customer':7,'note':'first'}"),
            (one, "unique-by-text", "{'customer':'ada'}"),
            (one, "unique-by-missing", "{'other':1}"),
            (two, "unique-by-both", "{'customer':7,'order':{'id':1}}"),
            (two, "unique-by-null", "{'customer':null,'order':{'id':1}}"),
        ];
        foreach ((string queue, string label, string payload) in holders)
        {
            stage.Enqueue(queue, label, $"'payload':{payload}");
            stage.Probe($"/v1/queues/{queue}/jobs", $"'type':'{label}','payload':{payload}");
        }

        stage.Probe($"/v1/jobs?queue={one}&uniqueKey=%5B7%5D");
    }

    private static void Groups(Stage stage)
    {
        string queue = stage.Queue("groups");
        stage.Run(queue, "group-retrying", "nack", "'error':'unavailable'", "'group':'retrying'");
        stage.Run(queue, "group-dead", "nack", "'error':'rejected','dead':true", "'group':'dead'");
        foreach (int position in new[] { 1, 2, 3 })
        {
            foreach (string group in new[] { "retrying", "dead", "ready" })
                stage.Enqueue(queue, $"group-{group}-{position}", $"'group':'{group}'");
        }

        string running = stage.Queue("groups-running");
        stage.Lease(running, stage.Enqueue(running, "group-leased", "'group':'leased'"));
        stage.Enqueue(running, "group-leased-1", "'group':'leased'");

        string wide = stage.Queue("groups-wide", "'groupConcurrency':2");
        foreach (int position in new[] { 1, 2, 3 })
            stage.Enqueue(wide, $"group-wide-{position}", "'group':'wide'");
    }

    private static void OrderedBatches(Stage stage)
    {
        foreach (JsonNode job in LeaseBatch(stage, "batch-failed"))
            stage.Api.Report("nack", Stage.TokenOf(job), "'error':'unavailable'");
        if (stage.IsTail)
            stage.Api.Report("ack", Stage.TokenOf(LeaseBatch(stage, "batch-running")[0]));
    }

    private static JsonNode[] LeaseBatch(Stage stage, string label)
    {
        string queue = stage.Queue(label);
        string jobs = string.Join(',', Enumerable.Range(0, 4).Select(i => $"{{'type':'row','group':'table','payload':{i}}}"));
        stage.Api.Post($"/v1/queues/{queue}/jobs", $"'jobs':[{jobs}]");
        return stage.Api.Lease(
            queue,
            $"'maxJobs':3,'orderedBatchTypes':['row']{(stage.Version >= 4 ? ",'orderedBatchSize':3" : "")}"
        );
    }
}
