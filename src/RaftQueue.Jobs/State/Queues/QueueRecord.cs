using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Jobs.State;

/// <summary>What a queue's page holds behind the headers of its trees (little endian). A new field comes last.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct QueueRecord
{
    public StateCounts Counts;
    public long EnqueuedTotal;
    public long SucceededTotal;
    public long FailedTotal;

    /// <summary>Ready jobs that were never handed back, by priority.</summary>
    public ReadyLists Ready;

    /// <summary>Succeeded and cancelled jobs in the order in which they finished.</summary>
    public JobList Finished;

    /// <summary>Dead jobs in the order in which they died.</summary>
    public JobList Dead;

    /// <summary>The encoded map; none when nothing was ever set.</summary>
    public BlobRef Settings;

    /// <summary>Unique keys of jobs that are forgotten already.</summary>
    public long HeldKeys;

    /// <summary>A timer stands for forgetting what is above <c>keepFinished</c>.</summary>
    public bool Trimming;

    /// <summary>No job is leased.</summary>
    public bool Paused;

    /// <summary>What leases took of the queue's <c>rate</c> and had not come back at <see cref="DebtAt"/>, as <see cref="RateLimit"/> counts it.</summary>
    public long Debt;
    public long DebtAt;

    /// <summary>When the next permit comes: a timer stands for it. 0 while one is left.</summary>
    public long PermitAt;

    /// <summary>The turn that a job got last that waits for a place in its group.</summary>
    public long LastTurn;

    /// <summary>Groups have more places than before: a timer stands for letting jobs in, behind the group with this number.</summary>
    public bool LettingIn;
    public long LetInThrough;

    /// <summary>Leased jobs in the order in which they were leased.</summary>
    public JobList Leased;

    /// <summary>Blocked jobs that wait for others.</summary>
    public JobList Dependent;

    /// <summary>Ready jobs with named limits.</summary>
    public long ReadyLimited;

    [InlineArray(QueueState.Priorities)]
    public struct ReadyLists
    {
        private JobList _first;
    }
}
