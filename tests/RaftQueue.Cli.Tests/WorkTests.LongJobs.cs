using System.Diagnostics;
using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests the commands for jobs that resume, fan out or wait for an event.</summary>
public sealed partial class WorkTests
{
    private const string Save = """
        save() { printf '%s\n' "$1" > "$RAFTQUEUE_STATE.new" && mv "$RAFTQUEUE_STATE.new" "$RAFTQUEUE_STATE"; };
        """;

    [Fact]
    public async Task AFailedCommandResumesFromItsState()
    {
        const string State =
            """{"steps":{"count":800,"notify":null},"cursors":{"line":300},"waits":{"w":{"first":0,"count":8}}"""
            + ""","order":{"count":1},"holds":{"count":[1,5]},"attempts":{"ship":2},"sleeps":{"pause":1797336000000}"""
            + ""","after":{"step:ship":1}"""
            + ""","failures":{"card":{"type":"OSError","message":"declined"}},"contains":{"cursor:line":["step:notify"]}}""";
        string id = await EnqueueDyingAsync("resumed");
        await WorkAsync("resumed", $"""test -f "$RAFTQUEUE_STATE" && ! test -s "$RAFTQUEUE_STATE" && save '{State}'; exit 1""");
        Assert.Matches(
            "step: +count = 800\nstep: +notify\ncursor: +line = 300\nwait: +w, for 8 jobs\n"
                + "retrying: +ship, after 2 failed attempts\nsleep: +pause, until 2026-12-.*\nfailed: +card: OSError: declined\n",
            (await cluster.CommandAsync("job", id)).Ok()
        );

        (await cluster.CommandAsync("job", "retry", id)).Ok();
        (await WorkAsync("resumed", """cat "$RAFTQUEUE_STATE" """)).Ok();
        Assert.Equal(State, (await cluster.JsonAsync("job", id)).GetProperty("result").GetRawText());
    }

    [Fact]
    public async Task ALargeStateIsAbbreviated()
    {
        string id = await EnqueueDyingAsync("abbreviated");
        string steps = string.Join(",", Enumerable.Range(1, 50).Select(i => $"\"s{i}\":\"{new string('x', 1000)}\""));
        await WorkAsync("abbreviated", "save '{\"steps\":{" + steps + "}}'; exit 1");
        Assert.Matches(
            "steps: +30 more.*--json.*\n(step: +s[345][0-9] = \"x{100,200}….*\n){20}",
            (await cluster.CommandAsync("job", id)).Ok()
        );
    }

    [Fact]
    public async Task TheStateIsStoredWhileTheCommandRunsAndWhenItIsStopped()
    {
        string id = await EnqueueAsync("interrupted");
        const string Script = Save + "trap 'save 2; exit 1' TERM; save 1; sleep 1000 & wait";
        using Process work = Run.Start(cluster.Environment, "work", "interrupted", "--grace", "0s", "--", "sh", "-c", Script);
        await Run.UntilAsync("the first state is stored", async () => await ResumeStateAsync(id) == "1");
        await StopAsync(work);
        Assert.Equal(0, await Run.ExitAsync(work));
        await AssertReleasedAsync(id);
        Assert.Matches("resume: +2\n", (await cluster.CommandAsync("job", id)).Ok());

        JsonElement cleared = await cluster.JsonAsync("job", "change", id, "--clear-resume-state");
        Assert.False(cleared.TryGetProperty("resumeState", out _));
    }

    [Fact]
    public async Task AnInvalidStateIsReportedAndTheStoredOneRemains()
    {
        string id = await EnqueueDyingAsync("garbled");
        await WorkAsync("garbled", """save "\"$(printf %1048574s)\""; exit 1""");
        (string Script, string Reason)[] cases =
        [
            ("""save '{"line":'""", "it is not one JSON value"),
            ("""save "\"$(printf %1048575s)\"" """, "it exceeds 1 MiB"),
            (""": > "$RAFTQUEUE_STATE" """, "the file is empty"),
            ("save null", "it is null"),
        ];
        foreach ((string script, string reason) in cases)
        {
            (await cluster.CommandAsync("job", "retry", id)).Ok();
            await WorkAsync("garbled", script + "; exit 3");
            JsonElement job = await cluster.JsonAsync("job", id);
            Assert.Matches($"^RAFTQUEUE_STATE was not stored: {reason}.*\nexit code 3$", job.GetProperty("error").GetString());
            Assert.Equal(1 << 20, job.GetProperty("resumeState").GetRawText().Length);
        }

        (await cluster.CommandAsync("job", "retry", id)).Ok();
        Run.Result succeeded = await WorkAsync("garbled", "save '['");
        Assert.Equal($"{id} succeeded", succeeded.Ok());
        Assert.Contains($"{id}: RAFTQUEUE_STATE was not stored", succeeded.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AFollowUpJobCanJoinEarlierOnes()
    {
        await EnqueueAsync("split");
        const string Jobs = """{"queue":"split","ref":"a"} {"queue":"split","dependsOn":["#a"]}""";
        (await WorkAsync("split", $"""echo '{Jobs}' > "$RAFTQUEUE_THEN" """)).Ok();
        Assert.Equal((1, 1), (await cluster.CountAsync("split", "ready"), await cluster.CountAsync("split", "blocked")));
    }

    [Fact]
    public async Task AnExternalJobIsCompletedByItsIdOrKey()
    {
        string[] enqueue = ["enqueue", "approvals", "--external", "--unique-key", "k", "--expire-after", "7d"];
        string[] byKey = ["job", "complete", "--queue", "approvals", "--unique-key", "k", "--result", """{"by":"ada"}"""];
        Assert.Contains("has no external job", (await cluster.CommandAsync(byKey)).Error, StringComparison.Ordinal);

        string denied = (await cluster.CommandAsync(enqueue)).Ok();
        Assert.Matches($@"waits for: +an event \(.*{denied}'\) until \d", (await cluster.CommandAsync("job", denied)).Ok());
        JsonElement dead = await cluster.JsonAsync("job", "complete", denied, "--error", "no");
        Assert.Equal(("dead", "no"), (dead.GetProperty("state").GetString(), dead.GetProperty("error").GetString()));
        Assert.Contains("wrong_state", (await cluster.CommandAsync(byKey)).Error, StringComparison.Ordinal);

        string approved = (await cluster.CommandAsync(enqueue)).Ok();
        Assert.Equal($"{approved} succeeded", (await cluster.CommandAsync(byKey)).Ok());
        Assert.Equal("""{"by":"ada"}""", (await cluster.JsonAsync(byKey)).GetProperty("result").GetRawText());
    }

    private Task<Run.Result> WorkAsync(string queue, string script) =>
        cluster.CommandAsync("work", queue, "--once", "--", "sh", "-c", Save + script);

    private async Task<string> EnqueueDyingAsync(string queue) =>
        (await cluster.CommandAsync("enqueue", queue, "1", "--max-attempts", "1")).Ok();

    private async Task<string?> ResumeStateAsync(string id) =>
        (await cluster.JsonAsync("job", id)).TryGetProperty("resumeState", out JsonElement state) ? state.GetRawText() : null;
}
