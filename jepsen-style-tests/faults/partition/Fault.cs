using System.Globalization;

namespace RaftQueue.Partition;

/// <summary>One fault of a <see cref="Schedule"/>.</summary>
/// <param name="Kind">The kind of fault.</param>
/// <param name="Node">The target node, starting at 1; null for the current leader.</param>
/// <param name="IsDeaf">For a one-way cut: true blocks traffic to the node, false blocks traffic from it.</param>
/// <param name="AfterMs">The delay since the start of the previous fault.</param>
/// <param name="DurationMs">The time until the fault is healed.</param>
internal sealed record Fault(FaultKind Kind, int? Node, bool IsDeaf, int AfterMs, int DurationMs)
{
    /// <summary>Parses the format that <see cref="ToString"/> writes.</summary>
    /// <exception cref="FormatException">The text is invalid; the message shows the expected format.</exception>
    public static Fault Parse(string text)
    {
        FormatException Invalid() => new($"Invalid fault '{text}'; expected a form like 'after 1.5s kill 3 for 2s'.");
        int Ms(string time) =>
            time.EndsWith('s')
            && decimal.TryParse(time[..^1], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal seconds)
            && seconds < 100_000
                ? (int)(1000 * seconds)
                : throw Invalid();
        int? Node(string node) =>
            node == "leader" ? null
            : int.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out int id) && id > 0 ? id
            : throw Invalid();
        return text.Split(' ') switch
        {
            ["after", var after, "ring", "for", var time] => new Fault(FaultKind.Ring, null, false, Ms(after), Ms(time)),
            ["after", var after, "one-way", "to", var node, "for", var time] => new Fault(
                FaultKind.OneWay,
                Node(node),
                true,
                Ms(after),
                Ms(time)
            ),
            ["after", var after, "one-way", "from", var node, "for", var time] => new Fault(
                FaultKind.OneWay,
                Node(node),
                false,
                Ms(after),
                Ms(time)
            ),
            ["after", var after, ("cut" or "bridge" or "kill" or "pause") and var kind, var node, "for", var time] => new Fault(
                Options.KindOf(kind),
                Node(node),
                false,
                Ms(after),
                Ms(time)
            ),
            _ => throw Invalid(),
        };
    }

    /// <summary>Returns the command-line form, which is described at the top of run.sh.</summary>
    public override string ToString()
    {
        string direction =
            Kind != FaultKind.OneWay ? ""
            : IsDeaf ? " to"
            : " from";
        string node =
            Kind == FaultKind.Ring ? ""
            : Node is { } one ? $" {one}"
            : " leader";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"after {AfterMs / 1000m:0.###}s {Options.NameOf(Kind)}{direction}{node} for {DurationMs / 1000m:0.###}s"
        );
    }

    /// <summary>Returns the directed links that the fault cuts.</summary>
    /// <param name="target">The target node.</param>
    /// <param name="nodes">The number of nodes.</param>
    public IEnumerable<(int From, int To)> CutLinks(int target, int nodes)
    {
        // Number the nodes around a ring, with the fault's target at position 0.
        int Position(int node) => (node - target + nodes) % nodes;
        int Side(int node) => Position(node).CompareTo(nodes / 2);
        bool IsCut(int from, int to) =>
            Kind switch
            {
                FaultKind.Cut => Position(from) < nodes / 2 != Position(to) < nodes / 2,
                FaultKind.OneWay => (IsDeaf ? to : from) == target,
                FaultKind.Bridge => Side(from) * Side(to) < 0,
                FaultKind.Ring => Math.Abs(from - to) is > 1 and var apart && apart < nodes - 1,
                _ => false,
            };
        return from sender in Enumerable.Range(1, nodes)
            from receiver in Enumerable.Range(1, nodes)
            where sender != receiver && IsCut(sender, receiver)
            select (sender, receiver);
    }
}
