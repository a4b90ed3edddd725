namespace RaftQueue.Suites.Support;

/// <summary>The argument of <c>.ci/run</c>. Each tier includes the ones before it, except for their short forms.</summary>
public enum Tier
{
    Core,
    All,
    Soak,

    /// <summary>Other people's frameworks, and the long forms that the soak runs only if their subject has changed.</summary>
    Weekly,
}
