using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Runtime.Tests;

/// <summary>A leased job of a <see cref="Subscription"/>.</summary>
internal sealed record Bill(string Name, long ScheduledForMs, long CreatedAtMs, LeaseReference Lease)
{
    public static List<Bill> ReadAll(ReadOnlySpan<byte> leaseResult)
    {
        List<Bill> bills = [];
        Assert.True(CommandResultReader.TryRead(leaseResult, out CommandResultReader result));
        Assert.True(result.Body.TryOpenRows(out int count));
        while (bills.Count < count)
        {
            Assert.True(GrantView.TryRead(ref result.Body, out GrantView grant));
            var lease = new LeaseReference(grant.Job.Slot, grant.Job.Sequence, grant.Fence);
            bills.Add(
                new(Encoding.UTF8.GetString(grant.Job.Schedule), grant.Job.ScheduledForMs!.Value, grant.Job.CreatedAtMs, lease)
            );
        }

        return bills;
    }

    public override string ToString() => $"{Name} for {DateTimeOffset.FromUnixTimeMilliseconds(ScheduledForMs):O}";
}
