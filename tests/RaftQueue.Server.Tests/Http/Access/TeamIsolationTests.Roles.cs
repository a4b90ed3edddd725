using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http.Access;

/// <summary>Tests tokens that try to exceed their role, outlive their validity or hide from the audit log.</summary>
public sealed partial class TeamIsolationTests
{
    [Fact]
    public async Task AProducerCannotReadThePayloadWithWhichAnotherOneReplacedItsJob()
    {
        (string first, string second) = (await teams.TokenAsync("enqueue"), await teams.TokenAsync("enqueue"));
        string queue = teams.NewQueue(0);
        string job = await teams.EnqueueAsync(first, queue, new { unique = new { key = "replaced" } });

        await teams.EnqueueAsync(
            second,
            queue,
            new { payload = "new", unique = new { key = "replaced", onConflict = "replace" } }
        );

        await ForbiddenAsync($"GET /v1/jobs/{job}", token: first);
        Assert.Equal("new", (string?)(await teams.OkAsync(second, $"GET /v1/jobs/{job}"))["payload"]);
    }

    [Fact]
    public async Task PayloadsCannotBeProbedWithASearch()
    {
        string queue = teams.NewQueue(0);
        (string reader, string operating) = (await teams.TokenAsync("read"), await teams.TokenAsync("operate"));
        await teams.EnqueueAsync(Red, queue, new { payload = "own" });
        var cancel = new { action = "cancel", filter = new { queue, payloadContains = "a-card-number" } };

        await ForbiddenAsync("GET /v1/jobs?payloadContains=own", token: reader);
        await ForbiddenAsync("GET /v1/dead/reasons?payloadContains=own", token: reader);
        await ForbiddenAsync("POST /v1/jobs/bulk", cancel, operating);
        await teams.OkAsync(reader, "GET /v1/jobs?errorContains=timeout");
        Assert.Empty(await ListAsync($"payloadContains={Teams.Marker}"));
        Assert.Empty(await ListAsync($"errorContains={Teams.Marker}"));
        await ForbiddenAsync("POST /v1/jobs/bulk", new { action = "delete", filter = new { id = teams.Jobs } });

        await teams.OkAsync(Red, "POST /v1/jobs/bulk", cancel);
        string audit = (await teams.OkAsync(Teams.Admin, "GET /v1/audit")).ToJsonString();
        Assert.Contains($"Cancel jobs by payload text in {queue}", audit, StringComparison.Ordinal);
        Assert.DoesNotContain("a-card-number", audit, StringComparison.Ordinal);
        await teams.OkAsync(Red, $"DELETE /v1/queues/{queue}?force=true");
    }

    [Fact]
    public async Task ALogNeedsTheSamePermissionAsThePayload()
    {
        string queue = teams.NewQueue(1);
        string producer = await teams.TokenAsync("enqueue");
        string job = await teams.EnqueueAsync(producer, queue, new { });
        var ack = new { token = await teams.LeaseAsync(Teams.Admin, queue), logs = new[] { new { message = "line" } } };
        await teams.OkAsync(Teams.Admin, "POST /v1/leases/ack", new { acks = new[] { ack } });

        foreach (string token in List(producer, Red))
            Assert.Equal("line", (string?)(await teams.OkAsync(token, $"GET /v1/jobs/{job}/logs"))["logs"]![0]!["message"]);
        foreach (string role in List("read", "enqueue", "work"))
            Assert.Equal(403, (await teams.SendAsync(await teams.TokenAsync(role), $"GET /v1/jobs/{job}/logs")).Status);
        await teams.OkAsync(Red, $"DELETE /v1/queues/{queue}?force=true");
    }

    [Fact]
    public async Task ATokenWithoutPayloadsSeesNoneInItsOwnQueues()
    {
        string queue = teams.NewQueue(0);
        await teams.OkAsync(Red, $"PUT /v1/queues/{queue}", new { uniqueBy = List("") });
        string job = await teams.EnqueueAsync(
            Teams.Admin,
            queue,
            new { payload = Teams.Marker, headers = new { a = Teams.Marker } }
        );
        await teams.OkAsync(Teams.Admin, "POST /v1/leases/ack", Acks(await teams.LeaseAsync(Teams.Admin, queue), Teams.Marker));
        string producer = await teams.TokenAsync("enqueue");
        string dependent = await teams.EnqueueAsync(producer, queue, new { dependsOn = List(job) });
        await teams.OkAsync(producer, $"GET /v1/jobs/{dependent}");
        await teams.OkAsync(producer, $"GET /v1/jobs/{dependent}/dependencies");
        await teams.OkAsync(
            await teams.TokenAsync("read"),
            $"GET /v1/jobs?queue={queue}&fields=payload,result,headers,uniqueKey"
        );

        JsonNode retried = await teams.OkAsync(await teams.TokenAsync("operate"), $"POST /v1/jobs/{job}/retry");

        Assert.True((bool)retried["payloadHidden"]!);
        await teams.OkAsync(Red, $"DELETE /v1/queues/{queue}?force=true");
    }

    [Fact]
    public async Task AnSqsConsumerNeedsOnlyTheWorkRoleForALateReceiptHandle()
    {
        (string consumer, string queue) = (await teams.TokenAsync("work"), teams.NewQueue(0, suffix: ".fifo"));
        string late = await NewLeaseAsync(queue);
        await teams.OkAsync(Red, "POST /v1/leases/release", new { releases = List(new { token = late }) });
        var change = new
        {
            QueueUrl = Url(queue),
            ReceiptHandle = late,
            VisibilityTimeout = 5,
        };
        Assert.EndsWith(
            "#MessageNotInflight",
            await SqsErrorAsync(consumer, "ChangeMessageVisibility", change),
            StringComparison.Ordinal
        );
        await teams.LeaseAsync(Red, queue);

        Assert.Null(await SqsErrorAsync(consumer, "DeleteMessage", new { QueueUrl = Url(queue), ReceiptHandle = late }));

        Assert.Single(await ListAsync($"queue={queue}&state=succeeded"));
    }

    [Fact]
    public async Task AWaitingReadGetsNoResultAfterItsTokenIsRevoked()
    {
        var definition = new
        {
            name = "a-revoked",
            roles = List("read"),
            queues = List("red-*"),
            payloads = true,
        };
        string token = (string)(await teams.OkAsync(Teams.Admin, "POST /v1/tokens", definition))["token"]!;
        string queue = teams.NewQueue(1);
        string job = await teams.EnqueueAsync(Red, queue, new { });
        Task<Reply> waiting = teams.SendAsync(token, $"GET /v1/jobs/{job}?waitMs=50000");
        await Eventually.TrueAsync(async () =>
            (await teams.OkAsync(Teams.Admin, "GET /v1/tokens"))["tokens"]![0]!["lastUsedAt"] is not null
        );

        await teams.OkAsync(Teams.Admin, "DELETE /v1/tokens/a-revoked");
        await teams.OkAsync(Red, "POST /v1/leases/ack", Acks(await teams.LeaseAsync(Red, queue), "result"));

        Assert.Equal(401, (await waiting).Status);
    }

    [Fact]
    public async Task AWorkerStopsWaitingWhenItsTokenExpires()
    {
        // On a slow machine, the time may have passed when the node receives the request.
        Reply? created = null;
        for (int lifetimeMs = 300; created is null or { Status: 400 }; lifetimeMs *= 2)
        {
            DateTimeOffset expiresAt = DateTimeOffset.UtcNow.AddMilliseconds(lifetimeMs);
            var definition = new
            {
                name = "expiring",
                roles = List("work"),
                queues = List("red-*"),
                expiresAt,
            };
            created = await teams.SendAsync(Teams.Admin, "POST /v1/tokens", definition);
        }

        // The full wait would exceed the timeout of the HTTP client.
        var request = new { queues = List(teams.NewQueue(0)), waitMs = 60_000 };
        Reply reply = await teams.SendAsync((string)created.Json["token"]!, "POST /v1/leases", request);

        Assert.True(reply is { Status: 401 } or { Status: 200, Text: """{"jobs":[]}""" }, reply.Text);
    }

    [Fact]
    public async Task PaddingCannotHideTheOptionsOfARequestFromTheAuditLog()
    {
        string queue = teams.NewQueue(0);
        var settings = new
        {
            defaults = new { tags = List([.. "abcdefghij".Select(letter => new string(letter, 60))]), priority = 3 },
            maxJobs = 1,
        };
        await teams.OkAsync(Red, $"PUT /v1/queues/{queue}", settings);
        string? detail = await LastAuditedAsync("detail");
        await teams.OkAsync(Red, $"DELETE /v1/queues/{queue}?{new string('&', 600)}force=true");

        Assert.StartsWith("""{"maxJobs":1,"defaults":{"priority":3,""", detail, StringComparison.Ordinal);
        Assert.Equal($"DELETE /v1/queues/{queue}?force=true", await LastAuditedAsync("action"));
    }

    [Fact]
    public async Task TheAuditLogNamesTheQueueThatAnSqsActionChanged()
    {
        string queue = teams.NewQueue(0);
        await teams.EnqueueAsync(Red, queue, new { });

        await teams.SqsAsync(Red, "PurgeQueue", new { QueueUrl = Url($"{new string('x', 600)}/{queue}") });
        string? padded = await LastAuditedAsync("detail");
        await teams.SqsAsync(Red, "DeleteQueue", new { QueueName = "decoy" }, $"/000000000000/{queue}");

        Assert.Equal((queue, queue), (padded, await LastAuditedAsync("detail")));
    }

    /// <summary>Returns a member of the newest audit entry.</summary>
    private async Task<string?> LastAuditedAsync(string member) =>
        (string?)(await teams.OkAsync(Teams.Admin, "GET /v1/audit?limit=1"))["entries"]![0]![member];
}
