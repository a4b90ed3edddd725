using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>Counts how often each network effect occurred, and in how many runs. Not thread-safe.</summary>
internal sealed class NetworkEffectTally
{
    private static readonly NetworkEffect[] Kinds = Enum.GetValues<NetworkEffect>();

    private readonly long[] _times = new long[Kinds.Length];
    private readonly int[] _runs = new int[Kinds.Length];

    public long this[NetworkEffect kind] => _times[(int)kind];

    public void Count(NetworkEffect kind) => _times[(int)kind]++;

    /// <summary>Returns how many of the runs merged into this tally had the effect at least once.</summary>
    public int RunsWith(NetworkEffect kind) => _runs[(int)kind];

    public void Add(NetworkEffectTally run)
    {
        foreach (NetworkEffect kind in Kinds)
        {
            _times[(int)kind] += run[kind];
            _runs[(int)kind] += run[kind] > 0 ? 1 : 0;
        }
    }

    public override string ToString() =>
        string.Join(
            ", ",
            Kinds.Select(kind => string.Create(CultureInfo.InvariantCulture, $"{kind} {this[kind]} in {RunsWith(kind)} runs"))
        );
}
