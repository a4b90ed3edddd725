namespace RaftQueue.Outbox.EntityFrameworkCore;

/// <summary>A new outbox row. The database generates the remaining columns.</summary>
internal sealed class OutboxJob
{
    public long Id { get; set; }

    public required string Queue { get; set; }

    public required string Job { get; set; }
}
