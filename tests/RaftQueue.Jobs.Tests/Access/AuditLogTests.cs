using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Access;

public sealed class AuditLogTests
{
    private const int Max = JobLimits.MaxAuditEntries;

    [Fact]
    public void EntriesAreListedNewestFirstInPages()
    {
        using var replica = new Replica();
        Append(replica, Entries("a", 5));
        List<AuditEntry> first = AccessText.AuditOf(replica.Store, limit: 2);
        Append(replica, Entries("b", 1));
        List<AuditEntry> rest = AccessText.AuditOf(replica.Store, beforeId: first[^1].Id);
        Assert.Equal(["4", "3", "2", "1", "0"], first.Concat(rest).Select(entry => entry.Detail));
        Assert.Equal(AccessBodies.Entry("a", detail: "0") with { Id = 1, AtMs = 1_000 }, rest[^1]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AFloodEvictsOnlyTheEntriesOfItsOwnTokenAndRole()
    {
        using var replica = new Replica(checkReads: false);
        Append(replica, [.. Entries("quiet", 2), .. Entries("loud", 1, Roles.Admin), .. Entries("loud", Max)]);
        long pages = replica.Pages.AllocatedPages;
        Append(replica, Entries("loud", 1_000));
        List<AuditEntry> log = AccessText.AuditOf(replica.Store);
        Assert.Equal(Max, log.Count);
        Assert.Equal(["loud 1003", "loud 0", "quiet 1", "quiet 0"], log[^4..].Select(entry => $"{entry.Token} {entry.Detail}"));
        Assert.InRange(replica.Pages.AllocatedPages, 0, pages + 2);
    }

    [Theory]
    [InlineData("purge", false)]
    [InlineData("other", true)]
    public void AFloodDoesNotEvictTheOtherActionsOfItsToken(string kind, bool varies)
    {
        using var replica = new Replica(checkReads: false);
        AuditEntry earlier = AccessBodies.Entry("loud", detail: "earlier") with { Kind = "purge" };
        Append(replica, [earlier]);
        Append(replica, Enumerable.Range(0, Max + 100).Select(i => earlier with { Kind = kind, Detail = varies ? $"{i}" : "" }));
        List<AuditEntry> log = AccessText.AuditOf(replica.Store);
        Assert.Equal((Max, "earlier"), (log.Count, log[^1].Detail));
    }

    [Fact]
    public void ClientsWithoutATokenOccupyOnlyTheirPartOfTheLog()
    {
        const int Part = JobLimits.MaxAuditEntriesWithoutToken;
        using var replica = new Replica(checkReads: false);
        Append(replica, [.. Entries("busy", Max - Part), .. Entries("", Part + 100, Roles.None)]);
        Assert.Equal(Max - Part, AccessText.AuditOf(replica.Store).Count(entry => entry.Token == "busy"));
    }

    /// <summary>Slots are reused and sources tie, so the order of slots or of a dictionary must not matter.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void AReopenedLogEvictsTheSameEntriesAsTheModel()
    {
        using var running = new Replica(checkReads: false);
        using var reopened = new Replica(checkReads: false);
        var model = new JobModel(new ReplicatedSettings());
        model.Begin(1_000);
        AuditEntry[][] rounds =
        [
            [.. Entries("a", 1), .. Entries("b", Max / 2), .. Entries("a", (Max / 2) - 1)],
            [.. Entries("c", 3), .. Entries("b", 4), .. Entries("a", 4)],
            [.. Entries("d", 5)],
            [.. Entries("a", 3), .. Entries("c", 2)],
            [
                .. Entries("", JobLimits.MaxAuditEntriesWithoutToken + 3)
                    .Select(entry => entry with { Kind = entry.Detail[^1..], Count = 2 }),
            ],
        ];
        foreach (AuditEntry[] round in rounds)
        {
            Append(running, round);
            Append(reopened, round);
            reopened.Reopen();
            Array.ForEach(round, entry => model.Audit(entry));
            ModelRun.AssertSamePages(running, reopened);
            Assert.True(model.AuditEntries.SequenceEqual(AccessText.AuditOf(reopened.Store)), "the log differs from the model's");
        }
    }

    private static IEnumerable<AuditEntry> Entries(string token, int count, Roles role = Roles.Operate) =>
        Enumerable.Range(0, count).Select(i => AccessBodies.Entry(token, role, $"{i}"));

    private static void Append(Replica replica, IEnumerable<AuditEntry> entries) =>
        replica.Apply(
            Support.Entries.Build(
                replica.Store.AppliedIndex.Next.Value,
                1_000,
                [.. entries.Select(entry => new Command(CommandType.Audit, Incarnation.None, 0, AccessBodies.Audit(entry)))]
            )
        );
}
