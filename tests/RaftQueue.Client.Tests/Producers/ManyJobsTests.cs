namespace RaftQueue.Client.Tests;

/// <summary>A list becomes many jobs, and is never mistaken for one.</summary>
public sealed class ManyJobsTests : QueueFixture
{
    [JobOptions(Queue = "mail")]
    public record Mail(int Number);

    [JobOptions(Queue = "urgent")]
    public sealed record UrgentMail(int Number) : Mail(Number);

    [Fact]
    public async Task ResultsFollowThePayloadsAcrossQueuesAndRequests()
    {
        Mail[] mails = [.. Enumerable.Range(0, 1100).Select(i => i % 100 == 1 ? new UrgentMail(i) : new Mail(i))];
        IReadOnlyList<EnqueuedJob> results = await Client.EnqueueManyAsync(mails);
        Dictionary<string, JobInfo> jobs = Queue.Jobs.ToDictionary(job => job.Id, StringComparer.Ordinal);
        Assert.Equal(Enumerable.Range(0, 1100), results.Select(result => Client.ReadPayload<Mail>(jobs[result.Id]).Number));
        Assert.Equal(mails.OfType<UrgentMail>(), Queue.Payloads<UrgentMail>("urgent"));
        Assert.Empty(await Client.EnqueueManyAsync<Mail>([]));
    }

    [Fact]
    public async Task APartialFailureIsReportedAndCanBeResumed()
    {
        Mail[] mails = [new Mail(1), new UrgentMail(2)];
        await Client.Administration.PutQueueAsync("urgent", new QueueSettings { MaxJobs = 1 });
        await Client.EnqueueAsync(new UrgentMail(0));
        var error = await Assert.ThrowsAsync<RaftQueueException>(() =>
            Client.EnqueueManyAsync(mails, new() { IdempotencyKey = "k" })
        );
        Assert.True(error.IsOutcomeUnknown);
        Assert.Contains("Only 1 of 2 jobs", error.Message, StringComparison.Ordinal);
        await Client.Administration.PutQueueAsync("urgent", new QueueSettings());
        await Client.EnqueueManyAsync(mails, new() { IdempotencyKey = "k" });
        Assert.Equal(3, Queue.Jobs.Count);
    }

    [Fact]
    public async Task InvalidArgumentsEnqueueNothing()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueManyAsync<object>([new Mail(1), "no queue"]));
        await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueManyAsync([new Mail(1)], new() { Unique = new("k") }));
        Assert.Empty(Queue.Jobs);
    }

    [Fact]
    public async Task ACallForOneJobRejectsAList()
    {
        List<Mail> mails = [new(1)];
        object[] lists = [mails, mails.ToArray(), mails.Select(mail => NewJob.Of(mail)), mails.ToList<object>()];
        foreach (object list in lists)
        {
            var error = await Assert.ThrowsAsync<ArgumentException>(() => Client.EnqueueAsync("mail", list));
            Assert.Contains("EnqueueManyAsync", error.Message, StringComparison.Ordinal);
        }

        Assert.Empty(Queue.Jobs);
    }

    [Fact]
    public async Task AListThatIsClearlyOnePayloadIsAccepted()
    {
        List<Mail> mails = [new(1), new(2)];
        await Client.EnqueueAsync("mail", mails, new() { Type = "digest" });
        await Client.EnqueueAsync("mail", mails.ConvertAll(mail => mail.Number));
        await Client.EnqueueAsync("mail", mails.ToDictionary(mail => mail.Number));
        await Client.EnqueueManyAsync("mail", mails.Chunk(2));
        Assert.Equal(4, Queue.Jobs.Count);
    }
}
