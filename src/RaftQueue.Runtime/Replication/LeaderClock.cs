using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The cluster time while this node is the leader: its monotonic clock plus an offset. The offset starts at the median of a
/// majority's wall clocks and is slewed toward that median. It steps forward if a majority reports that it is far behind, as
/// after machines were suspended, and never steps back. A single wrong clock therefore cannot make a job run early. Written by
/// the replica loop; <see cref="NowMs"/> may be read from any thread.
/// </summary>
/// <param name="trustsWallClock">Whether to use the wall clock as it is, including all its jumps.</param>
internal sealed class LeaderClock(IClock clock, bool trustsWallClock = false)
{
    private const long SampleLifeMicroseconds = 10_000_000;
    private const long MaxSlewPercent = 10;

    /// <summary>
    /// If the cluster time lags a majority's wall clocks by more than this, it jumps forward instead of being adjusted gradually.
    /// </summary>
    private const long StepMicroseconds = 2_000_000;

    /// <summary>
    /// The shortest suspension that is detected. Even one that is too short for a step adds to an earlier lag, and a false alarm
    /// costs only a round trip.
    /// </summary>
    private const long SleepMicroseconds = 250_000;

    private readonly Dictionary<NodeId, Sample> _samples = [];
    private readonly List<long> _offsets = [];
    private long _offsetMicroseconds;
    private long _slewedAt;
    private long _ownOffset = (clock.WallUnixMs * 1000) - clock.MonotonicMicroseconds;

    // How far the last correction left the clock ahead of the median. The next one sets it back by no more, because samples that
    // waited during a pause look slow, and making up for a false correction would end delays and leases early.
    private long _leadMicroseconds;

    /// <summary>
    /// Whether the machine may have been suspended, which would make all clock samples from peers outdated. It is set when the
    /// wall clock jumps ahead of the monotonic clock, which stops during a suspension, and stays set until a majority has
    /// reported its clocks again.
    /// </summary>
    public bool MayHaveSlept { get; private set; }

    /// <summary>Records a sample of a peer's wall clock.</summary>
    public void Observe(NodeId peer, long wallUnixMs)
    {
        long now = clock.MonotonicMicroseconds;
        _samples[peer] = new Sample((wallUnixMs * 1000) - now, now);
    }

    /// <summary>Returns whether there is a sufficiently recent sample from this peer.</summary>
    public bool HasRecentSample(NodeId peer) =>
        _samples.TryGetValue(peer, out Sample sample) && clock.MonotonicMicroseconds - sample.TakenAt <= SampleLifeMicroseconds;

    /// <summary>
    /// Sets the cluster time to the median of the voters' wall clocks, which arrived with their votes, when this node becomes the
    /// leader. The time is never set before <paramref name="lastStampMs"/>, the timestamp of the last log entry.
    /// </summary>
    public void Start(long lastStampMs, IReadOnlyList<MemberInfo> voters)
    {
        long now = clock.MonotonicMicroseconds;
        Collect(now, voters);
        _slewedAt = now;
        SetOffset(Math.Max(Median(), (lastStampMs * 1000) - now));
    }

    /// <summary>Checks whether the machine was suspended. Called in every loop iteration, in any role.</summary>
    public void DetectSleep()
    {
        long own = OwnOffset(clock.MonotonicMicroseconds);
        MayHaveSlept |= !trustsWallClock && own - _ownOffset > SleepMicroseconds;
        _ownOffset = own;
    }

    /// <summary>
    /// Corrects the cluster time once a majority has reported its wall clocks after a suspected suspension of this machine (see
    /// <see cref="DetectSleep"/>).
    /// </summary>
    public void OnMajoritySampled(IReadOnlyList<MemberInfo> voters)
    {
        MayHaveSlept = false;
        Correct(voters);
    }

    /// <summary>
    /// Corrects the cluster time from the voters' wall clocks. It jumps to the time that a majority has reached if that is far
    /// ahead, and otherwise moves toward the median by at most a tenth of the time since the last call. Does nothing without
    /// recent samples from a majority, as after a process pause, because the local clock may be the wrong one.
    /// </summary>
    public void Correct(IReadOnlyList<MemberInfo> voters)
    {
        long now = clock.MonotonicMicroseconds;
        long slew = (now - _slewedAt) * MaxSlewPercent / 100;
        _slewedAt = now;
        Collect(now, voters);
        // A leader that is being removed is no longer a voter, but its clock is still sampled. There can therefore be one more
        // clock than voters, and the majority must allow for it.
        int majority = (Math.Max(voters.Count, _offsets.Count) / 2) + 1;
        if (_offsets.Count < majority)
            return;
        long agreed = _offsets[^majority];
        long offset = _offsetMicroseconds;
        bool steps = agreed - offset > StepMicroseconds;
        SetOffset(steps ? agreed : offset + Math.Clamp(Median() - offset, -Math.Min(slew, _leadMicroseconds), slew));
    }

    /// <summary>The cluster time in Unix milliseconds. Valid only while this node is the leader.</summary>
    public long NowMs => trustsWallClock ? clock.WallUnixMs : (clock.MonotonicMicroseconds + Offset) / 1000;

    /// <summary>Returns the monotonic time at which <see cref="NowMs"/> will reach <paramref name="unixMs"/>.</summary>
    public long MonotonicMicrosecondsAt(long unixMs) => unixMs >= long.MaxValue / 1000 ? long.MaxValue : (unixMs * 1000) - Offset;

    private long Offset => trustsWallClock ? OwnOffset(clock.MonotonicMicroseconds) : Volatile.Read(ref _offsetMicroseconds);

    private long OwnOffset(long now) => (clock.WallUnixMs * 1000) - now;

    private void SetOffset(long offsetMicroseconds)
    {
        _leadMicroseconds = Math.Max(0, offsetMicroseconds - Median());
        Volatile.Write(ref _offsetMicroseconds, offsetMicroseconds);
    }

    /// <summary>
    /// Collects the offsets of this node's wall clock and the other voters' recently sampled ones from the local monotonic clock,
    /// in ascending order.
    /// </summary>
    private void Collect(long now, IReadOnlyList<MemberInfo> voters)
    {
        _offsets.Clear();
        _offsets.Add(OwnOffset(now));
        foreach (MemberInfo voter in voters)
        {
            if (_samples.TryGetValue(voter.Id, out Sample sample) && now - sample.TakenAt <= SampleLifeMicroseconds)
                _offsets.Add(sample.OffsetMicroseconds);
        }

        _offsets.Sort();
    }

    /// <summary>Returns the median clock offset, or the lower of the two middle values for an even count.</summary>
    private long Median() => _offsets[(_offsets.Count - 1) / 2];

    private readonly record struct Sample(long OffsetMicroseconds, long TakenAt);
}
