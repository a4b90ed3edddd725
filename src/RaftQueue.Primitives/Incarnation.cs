using System.Globalization;

namespace RaftQueue.Primitives;

/// <summary>
/// A random number generated when a data directory is created. A node whose directory was wiped returns with a different
/// incarnation, so it is never mistaken for the member that voted and acknowledged entries before.
/// </summary>
public readonly record struct Incarnation(ulong Value)
{
    /// <summary>An incarnation that is not known yet.</summary>
    public static Incarnation None => default;

    public bool IsNone => Value == 0;

    public override string ToString() => Value.ToString("x16", CultureInfo.InvariantCulture);
}
