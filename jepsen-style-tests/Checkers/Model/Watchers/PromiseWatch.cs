namespace RaftQueue.Checkers.Model;

/// <summary>
/// Checks a promise of cluster version 5 as a user would state it. A watch remembers what clients did and saw, and does not
/// consult the marks and lists with which the model keeps the promise.
/// </summary>
public abstract class PromiseWatch
{
    private readonly Action<string> _report;
    private readonly bool _ignoresVersion;

    private protected PromiseWatch(JobModel model, Action<string> report, bool ignoresVersion) =>
        (Model, _report, _ignoresVersion) = (model, report, ignoresVersion);

    private protected JobModel Model { get; }

    /// <summary>Whether the promise covers what happens now.</summary>
    private protected bool IsActive => _ignoresVersion || Model.Gates.PromisesSafeDefaults;

    /// <summary>Checks all promises from now on.</summary>
    /// <param name="report">Receives each violation, and the property that it breaks.</param>
    /// <param name="ignoresVersion">Whether to demand the promises also of the versions that do not make them.</param>
    public static void AttachAll(JobModel model, Action<string, string> report, bool ignoresVersion = false)
    {
        PromiseWatch[] watches =
        [
            new VersionWatch(model, violation => report(violation, "P4"), ignoresVersion),
            new MergeWatch(model, violation => report(violation, "P4"), ignoresVersion),
            new PredecessorWatch(model, violation => report(violation, "P4"), ignoresVersion),
            new FailureWatch(model, violation => report(violation, "P1"), ignoresVersion),
            new RetryOrderWatch(model, violation => report(violation, "P7"), ignoresVersion),
            new HoldWatch(model, violation => report(violation, "P7"), ignoresVersion),
        ];
        Array.ForEach(watches, watch => watch.Attach());
    }

    private protected abstract void Attach();

    private protected void Report(string violation) => _report($"at {Model.Index}, {violation}");
}
