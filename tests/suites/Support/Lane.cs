namespace RaftQueue.Suites.Support;

/// <summary>How a suite shares the machine in <c>.ci/run</c>. The suites of one lane run one after another.</summary>
public enum Lane
{
    /// <summary>May build in the source tree, and change the machine's network, mounts and containers.</summary>
    Main,

    /// <summary>Tolerates a busy machine, and changes only its temporary directory, so it runs beside the main lane.</summary>
    Side,

    /// <summary>Uses only virtual time, so it runs beside the other lanes at idle priority.</summary>
    Idle,

    /// <summary>Measures time or keeps all cores busy, so it runs alone, after the other lanes.</summary>
    Alone,
}
