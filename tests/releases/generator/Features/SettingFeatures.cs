namespace RaftQueue.Releases.Features;

/// <summary>Queue settings, limits, quotas and schedules.</summary>
internal static class SettingFeatures
{
    public static void Fill(Stage stage)
    {
        Queues(stage);
        Limits(stage);
        Quotas(stage);
        Schedules(stage);
        FiredSchedules(stage);
    }

    private static void Queues(Stage stage)
    {
        string queue = stage.Queue(
            "configured",
            $"'defaults':{{'type':'mail','source':'shop','priority':4,'delayMs':{Stage.HourMs},'maxAttempts':5,{Stage.SlowRetry},"
                + $"'expireAfterMs':{Stage.WeekMs},'keepMs':60000,'keepDeadMs':{Stage.WeekMs},'tags':['default'],"
                + "'headers':{'tenant':'7'},'contentType':'text/plain','leaseMs':5000,'timeoutMs':9000,'group':'all',"
                + "'limits':['undefined']},'keepFinished':10,'concurrency':3,'groupConcurrency':2,'maxJobs':100,'onFull':'wait',"
                + "'rate':{'permits':10,'perMs':1000,'burst':20}"
        );
        stage.Api.Post($"/v1/queues/{queue}/jobs", "'payload':'with defaults'");

        string paused = stage.Queue("paused");
        stage.Enqueue(paused, "paused");
        stage.Api.Post($"/v1/queues/{paused}/pause");
        stage.Api.Post($"/v1/queues/{queue}/pause");
        stage.Api.Post($"/v1/queues/{queue}/resume");

        string full = stage.Queue("full", "'maxJobs':1");
        stage.Enqueue(full, "fills-queue");
        stage.Probe($"/v1/queues/{full}/jobs", "'payload':'one too many'");
    }

    private static void Limits(Stage stage)
    {
        string queue = stage.Queue("limited");
        string other = stage.QueueApartFrom(queue, "limited");
        string weekly = Put("weekly", $"'rate':{{'permits':1,'perMs':{Stage.WeekMs}}},'scope':'shard'");
        stage.Run(queue, "limit-used", "ack", fields: $"'limits':['{weekly}']");
        stage.Enqueue(queue, "limit-rate", $"'limits':['{weekly}']");
        stage.Enqueue(queue, "limit-closed", $"'limits':['{Put("closed", "'concurrency':0")}']");
        stage.Api.Call("DELETE", $"/v1/limits/{Put("deleted", "'concurrency':1")}");

        Put("customer:*", "'concurrency':1,'scope':'cluster'");
        string both = $"'limits':['{Put("shared", "'concurrency':2,'scope':'cluster'")}','{stage.Name("customer:7")}']";
        string running = stage.QueueBeside(queue, "limited-running");
        stage.Lease(running, stage.Enqueue(running, "limit-holder", both));
        if (stage.IsTail)
        {
            stage.Enqueue(queue, "limit-waiting-near", both);
            stage.Enqueue(other, "limit-waiting-far", both);
        }

        stage.Enqueue(other, "limit-undefined", "'limits':['undefined']");

        string Put(string label, string fields)
        {
            stage.Api.Call("PUT", $"/v1/limits/{stage.Name(label)}", fields);
            return stage.Name(label);
        }
    }

    private static void Quotas(Stage stage)
    {
        stage.Api.Call("PUT", $"/v1/quotas/{stage.Name("team*")}", "'maxQueues':2,'maxBytes':10000000");
        string queue = stage.Queue("team");
        stage.Enqueue(queue, "quota-near", "'payload':'counted'");
        stage.Enqueue(stage.QueueApartFrom(queue, "team"), "quota-far", "'payload':'counted'");
        stage.Api.Call("PUT", $"/v1/quotas/{stage.Name("former*")}", "'maxQueues':1");
        stage.Api.Call("DELETE", $"/v1/quotas/{stage.Name("former*")}");
    }

    private static void Schedules(Stage stage)
    {
        string queue = stage.Queue("recurring");
        Put(stage, "zoned", queue, "'cron':'30 2 L 3 *','timeZone':'Europe/Berlin','missed':'all','job':{'payload':1}");
        Put(stage, "both-days", queue, "'cron':'0 0 13 * fri','dayMatch':'both','missed':'skip'");
        if (stage.Version <= 4)
            Put(stage, "quartz", queue, "'cron':'0 0 9 ? 2 2-6'");
        stage.Api.Call("DELETE", Put(stage, "deleted", queue, "'cron':'@yearly'"));

        string hourly = $"'everyMs':{Stage.HourMs},'job':{{'type':'report','tags':['hourly']}}";
        Put(stage, "hourly", queue, hourly);
        Put(stage, "hourly", stage.QueueApartFrom(queue, "recurring"), hourly);

        string window = $"'unique':{{'key':'weekly','until':'window','windowMs':{Stage.WeekMs}}}";
        string weekly = Put(stage, "weekly", queue, $"'everyMs':{Stage.WeekMs},'overlap':'skip','job':{{{window}}}");
        stage.Api.Post($"{weekly}/pause");
        stage.Api.Post($"{weekly}/resume");
        stage.Api.Post($"{weekly}/run");
    }

    /// <summary>Lets schedules fire every second until a queue rejects their job, and then makes them rare.</summary>
    private static void FiredSchedules(Stage stage)
    {
        const string Unique = "'job':{'unique':{'key':'one'}}";
        (string queue, string full) = (stage.Queue("fired"), stage.Queue("fired-full", "'maxJobs':2"));
        Put(stage, "duplicates", queue, $"'everyMs':1000,{Unique}");
        string rejected = Put(stage, "rejected", full, "'everyMs':1000");
        Api.WaitUntil("a run was rejected", () => stage.Api.Get(rejected)["lastError"] is not null);
        Put(stage, "duplicates", queue, $"'cron':'0 0 1 7 *',{Unique}");
        stage.Api.Post($"{Put(stage, "rejected", full, "'cron':'0 0 1 7 *'")}/pause");
    }

    /// <summary>Sets a schedule, and returns its path.</summary>
    public static string Put(Stage stage, string label, string queue, string fields)
    {
        string path = $"/v1/schedules/{stage.Name(label)}";
        stage.Api.Call("PUT", path, $"'queue':'{queue}',{fields}");
        return path;
    }
}
