using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class HistoryFileTests
{
    [Fact]
    public void AHistoryIsReadBackAsItWasWritten()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1, unique: "u", until: UniqueUntil.Leased, key: "k", body: "b");
        history.Enqueue(2, (1, 11), null);
        history.Enqueue(3, (1, 12), null).End = OperationEnd.NotApplied;
        history.Enqueue(4, (1, 13), 2).Code = ResultCode.UniqueConflict;
        history.Lease(1, (20, 30), 3, 1);
        history.OnLease(OperationKind.Extend, 1, (31, 32), 4, 1, delayMs: 5);
        history.Ack(1, (36, 40), 5, 1, LeaseVerbStatus.LeaseLost);
        history.Read(1, (50, 60), 6, JobState.Leased, 2, client: 3);
        history.Add(
            new Operation
            {
                Id = 9,
                Kind = OperationKind.PutQueue,
                Shard = new ShardId(2),
                InvokedNs = 5,
                Queue = "q",
            },
            null
        );
        string first = Text(history.Calls);
        History read = HistoryFile.Read(new StringReader(first));
        Assert.Equal(first, Text(read.Operations));
        Assert.Equal(history.Calls.Select(call => call.ToString()), read.Operations.Select(call => call.ToString()));
        Assert.Equal(history.Calls.Select(call => call.End), read.Operations.Select(call => call.End));
        Assert.Equal(UniqueUntil.Leased, read.Operations[0].Jobs[0].Until);
        Assert.Equal(long.MaxValue, read.Operations[8].ReturnedNs);
    }

    [Fact]
    public void ALineUsesTheDocumentedFieldNames()
    {
        HistoryBuilder history = new();
        history.Ack(1, (36, 40), 5, 1);
        string line = Text(history.Calls);
        foreach (string name in new[] { "op", "f", "t_inv", "t_ret", "type", "job", "token", "index" })
            Assert.Contains($"\"{name}\":", line, StringComparison.Ordinal);
        Assert.Contains("\"f\":\"ack\"", line, StringComparison.Ordinal);
        Assert.Contains("\"type\":\"ok\"", line, StringComparison.Ordinal);
    }

    [Fact]
    public void AnInvalidLineIsReportedWithItsNumber()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1);
        string text = Text(history.Calls) + "{\"op\":2}\n";
        Assert.Contains(
            "line 2",
            Assert.Throws<InvalidDataException>(() => HistoryFile.Read(new StringReader(text))).Message,
            StringComparison.Ordinal
        );
    }

    private static string Text(IEnumerable<Operation> calls)
    {
        var into = new StringWriter();
        HistoryFile.Write(into, calls);
        return into.ToString();
    }
}
