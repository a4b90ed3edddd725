using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// The part of an ack, nack, extend, release or reschedule command (<see cref="LeaseVerbCommand"/>) that applies to one lease.
/// </summary>
public interface ILeaseVerbItem<TSelf>
    where TSelf : ILeaseVerbItem<TSelf>, allows ref struct
{
    LeaseReference Lease { get; }

    /// <summary>
    /// Whether the optional fields are valid. <see cref="TryRead"/> does not check this, because an item is read several times.
    /// </summary>
    bool HasValidOptionalFields { get; }

    static abstract bool TryRead(scoped ref MessagePackReader reader, out TSelf item);
}
