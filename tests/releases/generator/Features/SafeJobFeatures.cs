namespace RaftQueue.Releases.Features;

/// <summary>What cluster version 5 adds to outcomes, results, messages and bulk changes.</summary>
internal static class SafeJobFeatures
{
    private const string Dead = "'error':'rejected','dead':true";

    public static void Fill(Stage stage)
    {
        Patches(stage);
        YieldingAck(stage);
        SharedResults(stage);
        UnreadMessages(stage);
        EventWitness(stage);
        DeadLetters(stage);
        Failures(stage);
    }

    private static void Patches(Stage stage)
    {
        Api api = stage.Api;
        string queue = stage.Queue("patched");
        string id = stage.Run(queue, "patched", "release", "'resumeState':{'rows':[1]}");
        api.Report("nack", stage.Lease(queue, id), $"'error':'unavailable','delayMs':0,{Append(2)},'resumeSequence':1");
        string token = stage.Lease(queue, id);
        api.Report("extend", token, $"'leaseMs':{Stage.HourMs},{Append(3)},'resumeSequence':1");
        api.Report("release", token, $"{Append(4)},'resumeBase':1,'resumeSequence':2");
        stage.Recording.Probes.Add(new Request("PATCH", $"/v1/jobs/{id}", Api.Json("'payload':'would clear the state'")));

        string restarted = stage.Queue("restarted");
        string cleared = stage.Run(restarted, "restarted", "release", "'resumeState':{'rows':[1]}");
        api.Call("PATCH", $"/v1/jobs/{cleared}", "'payload':'new','resumeState':null");

        static string Append(int row) => $"'resumePatch':[{{'op':'add','path':'/rows/-','value':{row}}}]";
    }

    private static void YieldingAck(Stage stage)
    {
        string queue = stage.Queue("yielding");
        string id = stage.Enqueue(queue, "yielded");
        string token = stage.Lease(queue, id);
        stage.Api.Call("DELETE", $"/v1/jobs/{id}");
        stage.Api.Report("ack", token, $"'unlessCancelled':true,'result':1,'then':[{{'queue':'{queue}'}}]");
        stage.Api.WaitForState(id, "cancelled");
    }

    /// <summary>A dependency shares the result only of a job that had succeeded before it was added.</summary>
    private static void SharedResults(Stage stage)
    {
        string queue = stage.Queue("shared");
        string source = stage.Run(queue, "shared-source", "ack", $"'result':'{JobFeatures.Text(6_000)}'");
        stage.Enqueue(stage.QueueBeside(queue, "shared-near"), "shared-near", $"'dependsOn':['{source}']");
        string far = stage.Enqueue(stage.QueueApartFrom(queue, "shared-far"), "shared-far", $"'dependsOn':['{source}']");
        stage.Api.WaitForState(far, "ready");
    }

    private static void UnreadMessages(Stage stage)
    {
        string queue = stage.Queue("unread");
        Succeed("unread-deleted", "'index':0");
        OperatorFeatures.Change(stage, "delete", queue, "'unreadMessages':true");
        Succeed("unread-later", "'index':0");
        Succeed("unread-skipped", "'index':1,'skipped':0");
        Succeed("unread-none", "'index':1");
        stage.Probe($"/v1/jobs?queue={queue}&unreadMessages=true");

        void Succeed(string label, string receive)
        {
            string id = stage.Enqueue(queue, label);
            stage.Api.Post($"/v1/jobs/{id}/messages", "'name':'paid','payload':1");
            stage.Api.Post($"/v1/jobs/{id}/messages", "'name':'paid','payload':2");
            string token = stage.Lease(queue, id);
            string state = $"'resumeState':{{'receives':{{'payment':{{'message':'paid',{receive}}}}}}}";
            stage.Api.Report("extend", token, $"'leaseMs':{Stage.HourMs},{state}");
            stage.Api.Report("ack", token);
            stage.Probe($"/v1/jobs/{id}/messages");
        }
    }

    /// <summary>Stores a job that the default retention removes after the stage's completed event, in the same shard.</summary>
    private static void EventWitness(Stage stage) =>
        stage.Run(stage.QueueBeside(stage.Name("events"), "event-witness"), "event-witness", "ack");

    private static void DeadLetters(Stage stage)
    {
        string queue = stage.Queue("resumable");
        string letters = stage.QueueApartFrom(queue, "resumable-dead");
        stage.Api.Call("PATCH", $"/v1/queues/{queue}", $"'deadLetterQueue':'{letters}'");
        stage.Run(queue, "dead-resumable", "nack", $"{Dead},'resumeState':{{'row':5}}");
        string returned = stage.Run(queue, "letter-returned", "nack", Dead);
        Api.WaitUntil($"{returned} has moved", () => stage.Api.Job(returned)["movedTo"]?["id"] is not null);
        stage.Enqueue(letters, "not-a-letter");
        OperatorFeatures.Change(stage, "return", letters, "'state':'ready'");
        Api.WaitUntil("the dead letter has returned", () => stage.Api.Jobs($"queue={queue}&state=ready").Length == 1);
    }

    private static void Failures(Stage stage)
    {
        string queue = stage.Queue("failures");
        string early = stage.Run(queue, "failed-early", "nack", Dead);
        Thread.Sleep(5); // The bounds are exclusive, so the two failures must differ in time.
        stage.Run(queue, "failed-late", "nack", Dead);
        string after = (string)stage.Api.Job(early)["finishedAt"]!;
        stage.Probe($"/v1/jobs?queue={queue}&failedBefore=2100-01-01T00:00:00Z");
        OperatorFeatures.Change(
            stage,
            "retry",
            queue,
            $"'failedAfter':'{after}','failedBefore':'2100-01-01T00:00:00Z'",
            $"'countedAt':'{Stage.Time(DateTimeOffset.UtcNow.AddMilliseconds(1))}'"
        );
    }
}
