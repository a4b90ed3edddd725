namespace RaftQueue.Releases.Features;

/// <summary>What cluster version 5 adds to schedules and limits.</summary>
internal static class SafeSettingFeatures
{
    public static void Fill(Stage stage)
    {
        Bounds(stage);
        Backfill(stage);
        Postponed(stage);
        Conditions(stage);
    }

    /// <summary>The monthly schedule has two runs. The first is so near that it keeps its time in the new zone.</summary>
    private static void Bounds(Stage stage)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        string queue = stage.Queue("monthly");
        string monthly = $"'everyMonths':1,'startAt':'{Stage.Time(now.AddDays(1))}','endAt':'{Stage.Time(now.AddDays(45))}'";
        SettingFeatures.Put(stage, "monthly", queue, $"{monthly},'timeZone':'Europe/Berlin'");
        SettingFeatures.Put(stage, "monthly", queue, $"{monthly},'timeZone':'America/New_York'");

        string other = stage.Queue("bounded");
        SettingFeatures.Put(stage, "month-ends", other, "'everyMonths':1,'startAt':'2096-01-31T09:00:00Z'");
        SettingFeatures.Put(
            stage,
            "bounded",
            other,
            "'cron':'@daily','startAt':'2096-01-01T00:00:00Z','endAt':'2096-01-03T12:00:00Z'"
        );
        string once = $"'everyMs':{Stage.HourMs},'startAt':'{Stage.Time(now)}','endAt':'{Stage.Time(now.AddMilliseconds(10))}'";
        string ended = SettingFeatures.Put(stage, "ended", stage.Queue("ended"), once);
        Api.WaitUntil("the schedule has ended", () =>
            stage.Api.Get(ended) is var read && read["ended"] is not null && read["lastJob"] is not null
        );
    }

    /// <summary>One run becomes a dead letter, one is moved, and one is cancelled by its schedule's name.</summary>
    private static void Backfill(Stage stage)
    {
        Api api = stage.Api;
        string queue = stage.Queue("backfilled");
        string letters = stage.QueueApartFrom(queue, "backfilled-dead");
        api.Call("PATCH", $"/v1/queues/{queue}", $"'deadLetterQueue':'{letters}'");
        string schedule = SettingFeatures.Put(stage, "backfilled", queue, "'cron':'0 0 1 7 *'");
        const string Period = "'from':'2020-01-01T00:00:00Z','to':'2023-01-01T00:00:00Z'";
        string[] ids = [.. api.Post($"{schedule}/backfill", Period)["jobs"]!.AsArray().Select(job => (string)job!["id"]!)];
        stage.Probe($"{schedule}/backfill", $"{Period},'dryRun':true");

        api.Report("nack", stage.Lease(queue, ids[0]), "'error':'rejected','dead':true");
        Api.WaitUntil($"{ids[0]} has moved", () => api.Job(ids[0])["movedTo"]?["id"] is not null);
        stage.Remember("backfilled-letter", (string)api.Job(ids[0])["movedTo"]!["id"]!);
        OperatorFeatures.Change(stage, "move", queue, $"'id':'{ids[1]}'", $"'to':'{stage.Queue("backfilled-moved")}'");
        OperatorFeatures.Change(stage, "cancel", queue, $"'schedule':'{stage.Name("backfilled")}'");
        stage.Probe($"/v1/jobs?schedule={stage.Name("backfilled")}");
    }

    private static void Postponed(Stage stage)
    {
        string queue = stage.Queue("postponed", "'maxJobs':1");
        stage.Enqueue(queue, "postpones");
        string timing = $"'everyMs':{Stage.WeekMs},'missed':'all','startAt':'{Stage.Time(DateTimeOffset.UtcNow)}'";
        string schedule = SettingFeatures.Put(stage, "postponed", queue, timing);
        Api.WaitUntil("the run is postponed", () => stage.Api.Get(schedule)["lastError"] is not null);
    }

    private static void Conditions(Stage stage)
    {
        string queue = stage.Queue("conditional");
        Write($"/v1/limits/{stage.Name("conditional")}", number => $"'concurrency':{number}");
        Write($"/v1/schedules/{stage.Name("conditional")}", number => $"'queue':'{queue}','cron':'0 0 {number} 7 *'");
        stage.Remember("limit-etag", stage.Api.ETag($"/v1/limits/{stage.Name("conditional")}"));

        // The probes repeat both writes, whose conditions no longer hold.
        void Write(string path, Func<int, string> fields)
        {
            var create = new Request("PUT", path, Api.Json(fields(1))) { IfNoneMatch = "*" };
            stage.Api.Call(create);
            var change = new Request("PUT", path, Api.Json(fields(2))) { IfMatch = stage.Api.ETag(path) };
            stage.Api.Call(change);
            stage.Recording.Probes.AddRange(create, change);
        }
    }
}
