namespace RaftQueue.Releases.Features;

/// <summary>Dependencies, follow-up jobs, events, messages and trees.</summary>
internal static class FlowFeatures
{
    private const string Dead = "'error':'rejected','dead':true";

    public static void Fill(Stage stage)
    {
        string queue = stage.Queue("flows");
        Dependencies(stage, queue, stage.QueueBeside(queue, "near"), "near");
        Dependencies(stage, queue, stage.QueueApartFrom(queue, "far"), "far");
        FollowUps(stage, queue);
        Events(stage);
        if (stage.Version < 3)
            return;
        Messages(stage);
        Tree(stage);
    }

    private static void Dependencies(Stage stage, string queue, string other, string label)
    {
        Api api = stage.Api;
        string succeeded = stage.Enqueue(queue, $"{label}-succeeded");
        string dead = stage.Enqueue(queue, $"{label}-dead");
        string cancelled = stage.Enqueue(queue, $"{label}-cancelled");
        string open = stage.Enqueue(queue, $"{label}-open", $"'delayMs':{Stage.HourMs}");
        (string Id, string State)[] dependents =
        [
            (stage.Enqueue(other, $"{label}-released", $"'dependsOn':['{succeeded}']"), "ready"),
            (stage.Enqueue(other, $"{label}-blocked", $"'dependsOn':['{succeeded}','{open}']"), "blocked"),
            (stage.Enqueue(other, $"{label}-dead-dependent", $"'dependsOn':['{dead}']"), "dead"),
            (stage.Enqueue(other, $"{label}-cancelled-dependent", $"'dependsOn':['{cancelled}']"), "cancelled"),
            (stage.Enqueue(other, $"{label}-cleanup", $"'dependsOn':['{dead}'],'onDependencyFailure':'run'"), "ready"),
        ];
        api.Report("ack", stage.Lease(queue, succeeded), "'result':{'rows':3}");
        api.Report("nack", stage.Lease(queue, dead), Dead);
        api.Call("DELETE", $"/v1/jobs/{cancelled}");
        foreach ((string id, string state) in dependents)
            api.WaitForState(id, state);
    }

    private static void FollowUps(Stage stage, string queue)
    {
        string other = stage.QueueApartFrom(queue, "follow-ups");
        string fanOut = $"{{'queue':'{other}','ref':'a'}},{{'queue':'{other}','ref':'b'}}";
        string join = $"{{'queue':'{other}','dependsOn':['#a','#b']}}";
        stage.Run(queue, "fanned-out", "ack", $"'then':[{fanOut},{join}]");
        stage.Run(queue, "compensated", "nack", $"{Dead},'thenOnlyIfDead':true,'then':[{{'queue':'{other}'}}]");
        string child = $"{{'queue':'{stage.QueueBeside(queue, "children")}','ref':'a'}}";
        stage.Run(queue, "waits-for-child", "release", $"'then':[{child}],'dependsOn':['#a'],'resumeState':'split'");
        stage.Api.Post($"/v1/queues/{queue}/jobs", "'jobs':[{'ref':'a'},{'ref':'b','dependsOn':['#a']},{'dependsOn':['#b']}]");
        Api.WaitUntil("the follow-up jobs exist", () => stage.Api.Jobs($"queue={other}").Length == 4);
    }

    private static void Events(Stage stage)
    {
        string queue = stage.Queue("events");
        string external = $"'external':true,'expireAfterMs':{Stage.WeekMs}";
        string waiting = stage.Enqueue(queue, "event-waiting", $"{external},'unique':{{'key':'order-7'}}");
        stage.Enqueue(stage.QueueApartFrom(queue, "approved"), "awaits-event", $"'dependsOn':['{waiting}']");
        stage.Api.Post($"/v1/jobs/{stage.Enqueue(queue, "event-completed", external)}/complete", "'result':{'by':'ada'}");
        stage.Api.Post($"/v1/jobs/{stage.Enqueue(queue, "event-rejected", external)}/complete", "'error':'too expensive'");
        stage.Api.WaitForState(stage.Enqueue(queue, "event-timed-out", "'external':true,'expireAfterMs':1"), "dead");
    }

    private static void Messages(Stage stage)
    {
        Api api = stage.Api;
        string queue = stage.Queue("messages");
        string delay = $"'delayMs':{Stage.WeekMs}";
        api.Report("ack", stage.Lease(queue, WithMessages("messages-unread")));
        api.Report("nack", stage.Lease(queue, WithMessages("messages-dead")), Dead);
        string awaiting = WithMessages("messages-awaited");
        api.Report("release", stage.Lease(queue, awaiting), $"{delay},'awaitMessage':{{'name':'paid','index':2}}");
        string rescheduled = WithMessages("messages-rescheduled");
        api.Report("reschedule", stage.Lease(queue, rescheduled), $"{delay},'readMessages':[{{'name':'paid','count':1}}]");
        string choice = stage.Version >= 4 ? ",'messages':'keep'" : "";
        api.Call("PATCH", $"/v1/jobs/{WithMessages("messages-edited")}", $"'payload':'new'{choice}");
        WithMessages("messages-ready");
        foreach (string key in new[] { "messages-ready", "messages-rescheduled" })
            stage.Probe($"/v1/queues/{queue}/messages", $"'uniqueKey':'{key}','name':'paid','key':'first'");

        string WithMessages(string label)
        {
            string id = stage.Enqueue(queue, label, $"'unique':{{'key':'{label}'}}");
            api.Post($"/v1/jobs/{id}/messages", "'name':'paid','payload':{'cents':900},'key':'first'");
            api.Post($"/v1/queues/{queue}/messages", $"'uniqueKey':'{label}','name':'paid','payload':100");
            stage.Probe($"/v1/jobs/{id}/messages");
            return id;
        }
    }

    private static void Tree(Stage stage)
    {
        string queue = stage.Queue("trees");
        string root = stage.Enqueue(queue, "tree-cancelled");
        string token = stage.Lease(queue, root);
        string approval = stage.Enqueue(
            stage.QueueApartFrom(queue, "tree-events"),
            "tree-event",
            $"'external':true,'parent':'{root}'"
        );
        stage.Api.Report("release", token, $"'then':[{{'queue':'{queue}','ref':'a'}}],'dependsOn':['#a','{approval}']");
        OperatorFeatures.Operate(stage, "/v1/jobs/bulk", $"'action':'cancel','filter':{{'tree':'{root}'}}");
        stage.Api.WaitForState(approval, "cancelled");
        stage.Probe($"/v1/jobs?tree={root}");
    }
}
