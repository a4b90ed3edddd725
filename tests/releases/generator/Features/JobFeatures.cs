namespace RaftQueue.Releases.Features;

/// <summary>Every state and option of a single job.</summary>
internal static class JobFeatures
{
    private const string Logs = "'logs':[{'message':'begun'},{'level':'warning','message':'Größe 😀'}]";

    public static void Fill(Stage stage)
    {
        Finished(stage);
        Waiting(stage);
        Running(stage);
        Idempotent(stage);
    }

    private static void Finished(Stage stage)
    {
        Api api = stage.Api;
        string queue = stage.Queue("finished");
        stage.Run(queue, "succeeded", "ack", $"'result':{{'total':12.50,'items':[1,null]}},{Logs}", $"'keepMs':{Stage.WeekMs}");
        stage.Run(queue, "large-result", "ack", $"'result':'{Text(20_000)}'");
        stage.Run(queue, "dead-nacked", "nack", $"'error':'rejected','dead':true,{Logs}");
        stage.Run(queue, "dead-attempts", "nack", "'error':'unavailable'", "'maxAttempts':1");
        stage.Run(queue, "dead-kept", "nack", "'error':'unavailable'", $"'maxAttempts':1,'keepDeadMs':{Stage.WeekMs}");
        stage.Run(queue, "dead-with-state", "nack", "'error':'rejected','dead':true,'resumeState':{'row':5}");
        stage.Enqueue(queue, "dead-imported", "'state':'dead','error':'failed elsewhere'");
        api.WaitForState(stage.Enqueue(queue, "dead-expired", "'expireAfterMs':1"), "dead");
        api.Call("DELETE", $"/v1/jobs/{stage.Enqueue(queue, "cancelled")}");

        string retried = stage.Run(queue, "retried", "nack", "'error':'rejected','dead':true");
        api.Post($"/v1/jobs/{retried}/retry");
        api.Report("ack", stage.Lease(queue, retried), "'result':1");
        api.Post($"/v1/jobs/{retried}/retry", "'force':true");
        api.Report("ack", stage.Lease(queue, retried), "'result':2");
    }

    private static void Waiting(Stage stage)
    {
        Api api = stage.Api;
        string queue = stage.Queue("waiting");
        stage.Run(queue, "retrying", "nack", $"'error':'unavailable',{Logs}");
        stage.Run(queue, "retrying-later", "nack", $"'error':'busy','delayMs':{Stage.WeekMs},'resumeState':1,'progressed':true");
        stage.Run(queue, "snoozed", "release", $"'delayMs':{Stage.HourMs},'started':true,'reason':'polling','resumeState':[1]");
        stage.Run(queue, "rescheduled", "reschedule", $"'delayMs':{Stage.HourMs},'payload':'next','priority':2");

        string expired = stage.Enqueue(queue, "lease-expired");
        api.Report("extend", stage.Lease(queue, expired), "'leaseMs':100");
        api.WaitForState(expired, "scheduled");
        string timedOut = stage.Enqueue(queue, "timed-out", "'timeoutMs':3000");
        stage.Lease(queue, timedOut);
        api.WaitForState(timedOut, "scheduled");

        stage.Enqueue(
            queue,
            "all-options",
            "'payload':{'text':'Größe 😀','exact':12345678901234567890.10},'source':'generator','priority':7,'maxAttempts':3,"
                + "'retry':{'backoff':'linear','baseMs':1000,'maxMs':9000,'jitter':0.5},'tags':['a','b'],"
                + "'headers':{'tenant':'7'},"
                + $"'timeoutMs':60000,'expireAfterMs':{Stage.WeekMs},'keepMs':1000,'keepDeadMs':2000"
        );
        stage.Enqueue(queue, "binary", "'payloadBase64':'AAH+/w==','contentType':'application/octet-stream'");
        stage.Enqueue(queue, "large-payload", $"'payload':'{Text(70_000)}'");
        stage.Enqueue(queue, "scheduled", "'runAt':'2100-01-01T00:00:00Z'");
        string changed = stage.Enqueue(queue, "changed");
        api.Call("PATCH", $"/v1/jobs/{changed}", $"'payload':'new','priority':3,'tags':['c'],'delayMs':{Stage.WeekMs}");

        IEnumerable<string> fillers = Enumerable
            .Range(0, 150)
            .Select(i => $"{{'type':'{Stage.FillerType}','payload':{i},'delayMs':{Stage.WeekMs + (i % 3 * Stage.HourMs)}}}");
        api.Post($"/v1/queues/{stage.Queue("packed")}/jobs", $"'jobs':[{string.Join(',', fillers)}]");
        stage.Probe($"/v1/jobs?queue={queue}&tag=a");
    }

    private static void Running(Stage stage)
    {
        Api api = stage.Api;
        string queue = stage.Queue("running");
        string token = stage.Remember("leased-token", stage.Lease(queue, stage.Enqueue(queue, "leased")));
        Extend($"'progress':{{'percent':40}},{Logs},'resumeState':{{'rows':[1]}},'resumeSequence':1");
        if (stage.Version >= 4)
        {
            const string Patch = "'resumePatch':[{'op':'add','path':'/rows/-','value':2}],'resumeBase':1,'resumeSequence':2";
            Extend($"{Patch},'progress':{{'percent':60}},'progressSequence':2");
            Extend("'progress':{'percent':50},'progressSequence':1");
        }

        string cancelling = stage.Enqueue(queue, "cancel-requested");
        stage.Lease(queue, cancelling);
        api.Call("DELETE", $"/v1/jobs/{cancelling}");

        void Extend(string fields) => api.Report("extend", token, $"'leaseMs':{Stage.HourMs},{fields}");
    }

    private static void Idempotent(Stage stage)
    {
        var enqueue = new Request("POST", $"/v1/queues/{stage.Queue("idempotent")}/jobs", Api.Json("'payload':1"))
        {
            IdempotencyKey = "once",
        };
        stage.Api.Call(enqueue);
        stage.Recording.Probes.AddRange(enqueue, enqueue with { Body = Api.Json("'payload':2") });
    }

    /// <summary>Returns a text that spans pages, and in which a misplaced page would be noticed.</summary>
    public static string Text(int length) =>
        string.Concat(Enumerable.Range(0, length / 100).Select(line => $"{line}".PadRight(100, '.')));
}
