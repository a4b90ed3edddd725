using RaftQueue.Primitives;

namespace RaftQueue.Server.Tests.Support;

/// <summary>A clock that moves only when the test advances it.</summary>
internal sealed class ManualClock : IClock
{
    public long MonotonicMicroseconds { get; private set; }

    public long WallUnixMs => MonotonicMicroseconds / 1000;

    public void Advance(TimeSpan time) => MonotonicMicroseconds += (long)time.TotalMicroseconds;
}
