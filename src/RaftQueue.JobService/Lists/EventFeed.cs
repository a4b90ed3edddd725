using System.Globalization;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>A feed of job events, in the order in which this node applies them. Each reader has its own instance.</summary>
public sealed class EventFeed
{
    // Every stream retains buffers for this many events, and there can be thousands of streams.
    private const int EventsPerRead = 200;

    private readonly Node _node;
    private readonly Caller _caller;
    private readonly FollowedShard[] _shards;

    internal EventFeed(Node node, Caller caller, byte[] queue)
    {
        (_node, _caller) = (node, caller);
        _shards = [.. node.ShardsOf(queue).Select(shard => new FollowedShard(shard, queue))];
    }

    /// <summary>
    /// The feed's position in each shard, from which any node can resume. Null if the feed starts with the next event and this
    /// node has not determined that position yet.
    /// </summary>
    public string? Position => Array.Exists(_shards, shard => shard.Position is null) ? null : PositionText();

    /// <summary>
    /// Resumes after a <see cref="Position"/>, which may come from another node. Returns false if it is not valid for this feed.
    /// </summary>
    public bool TryResumeFrom(string position)
    {
        string[] positions = position.Split('-');
        if (positions.Length != _shards.Length)
            return false;
        for (int i = 0; i < _shards.Length; i++)
        {
            string[] parts = positions[i].Split('.');
            int number = int.MaxValue;
            if (parts.Length > 2 || !long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long index))
                return false;
            if (parts.Length == 2 && !int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out number))
                return false;
            _shards[i].ResumeFrom(new EventPosition(new LogIndex(index), number));
        }

        return true;
    }

    /// <summary>Determines the starting position of a feed that does not resume from an earlier one.</summary>
    public async ValueTask StartAsync()
    {
        foreach (FollowedShard shard in _shards.Where(shard => shard.Position is null))
            await shard.ReadAsync(_node).ConfigureAwait(false);
    }

    /// <summary>
    /// Appends the events since the last call, each with the feed's position after it. A null event marks a gap.
    /// </summary>
    /// <returns>Whether more events may already be available.</returns>
    public async ValueTask<bool> ReadAsync(List<(JobEvent? Event, string Position)> into)
    {
        bool hasMore = false;
        foreach (FollowedShard shard in _shards)
        {
            hasMore |= await shard.ReadAsync(_node).ConfigureAwait(false);
            if (shard.HasGap)
                into.Add((null, PositionText()));
            foreach (JobEvent jobEvent in shard.Events)
            {
                shard.Position = jobEvent.Position;
                if (_caller.MayUse(jobEvent.Queue))
                    into.Add((jobEvent, PositionText()));
            }

            shard.Advance();
        }

        return hasMore;
    }

    private string PositionText() =>
        string.Join(
            '-',
            _shards.Select(shard =>
                shard.Position is not { } position ? "0"
                : position == EventPosition.EndOf(position.Index) ? position.Index.Value.ToString(CultureInfo.InvariantCulture)
                : string.Create(CultureInfo.InvariantCulture, $"{position.Index.Value}.{position.Number}")
            )
        );

    /// <summary>Tracks how far this feed has read the events of one shard.</summary>
    private sealed class FollowedShard(ShardId id, byte[] queue)
    {
        private readonly byte[] _queue = queue;
        private readonly JobEvent[] _events = new JobEvent[EventsPerRead];
        private int _count;
        private EventPosition _knownSince;
        private LogIndex _readAt;
        private bool _isResumed;

        /// <summary>
        /// The position of the last event read from this shard. Null if the feed starts with the next event and this node has not
        /// determined that position yet.
        /// </summary>
        public EventPosition? Position { get; set; }

        /// <summary>The events that the last <see cref="ReadAsync"/> returned.</summary>
        public IEnumerable<JobEvent> Events => _events.Take(_count);

        /// <summary>Whether events were missed before those in <see cref="Events"/>.</summary>
        public bool HasGap { get; private set; }

        /// <summary>Resumes from a position that the client supplied, which may come from another node.</summary>
        public void ResumeFrom(EventPosition position) => (Position, _isResumed) = (position, true);

        /// <summary>
        /// Moves the feed's position to the end of the last log entry that had been applied when events were last read. Does
        /// nothing if that read may have left events unread. Call this after sending the events to the client.
        /// </summary>
        public void Advance()
        {
            if (_count < _events.Length && Position < EventPosition.EndOf(_readAt))
                Position = EventPosition.EndOf(_readAt);
        }

        /// <summary>Reads the next events. Returns true if more may be available.</summary>
        public async ValueTask<bool> ReadAsync(Node node)
        {
            (_count, HasGap) = (0, false);
            // The first read after resuming is linearizable, so that this node is up to date. If the client's position is still
            // beyond this node's log, it must come from another log, for example from before a restore.
            ReadOutcome read = await node.ReadAsync(
                    id,
                    _isResumed ? ReadConsistency.Linearizable : ReadConsistency.Stale,
                    this,
                    static (store, shard, _) =>
                    {
                        if (shard.Position is { } after)
                            shard._count = store.CopyEvents(shard._events, after, out shard._knownSince, shard._queue);
                        return true;
                    }
                )
                .ConfigureAwait(false);
            if (!read.Decided)
                return false;
            _readAt = read.Index;
            EventPosition end = EventPosition.EndOf(read.Index);
            bool isFromAnotherLog = _isResumed && Position > end;
            _isResumed = false;
            Position ??= end;
            HasGap = isFromAnotherLog || Position < _knownSince;
            if (HasGap)
                Position = isFromAnotherLog ? end : _knownSince;
            return _count == _events.Length;
        }
    }
}
