using System.Globalization;

namespace RaftQueue.Nemesis;

/// <summary>One fault of a <see cref="Schedule"/>.</summary>
/// <param name="Kind">The kind of fault.</param>
/// <param name="Target">The processes that the fault hits. A network fault has one node as its target.</param>
/// <param name="IsDeaf">For a one-way cut: true blocks traffic to the node, false blocks traffic from it.</param>
/// <param name="AfterMs">The delay since the start of the previous fault.</param>
/// <param name="DurationMs">The time until the fault is healed.</param>
internal sealed record Fault(FaultKind Kind, FaultTarget Target, bool IsDeaf = false, int AfterMs = 0, int DurationMs = 0)
{
    /// <summary>Whether the fault hits processes instead of the network.</summary>
    public bool HitsProcesses => Kind is FaultKind.Kill or FaultKind.Pause or FaultKind.Stop;

    public static string NameOf(FaultKind kind) => kind == FaultKind.OneWay ? "one-way" : kind.ToString().ToLowerInvariant();

    /// <summary>Returns the kind with this name, or null.</summary>
    public static FaultKind? KindOf(string name) =>
        Enum.GetValues<FaultKind>().Where(kind => NameOf(kind) == name).Cast<FaultKind?>().FirstOrDefault();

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
        FaultTarget Target(string target) => FaultTarget.Parse(target) ?? throw Invalid();
        if (text.Split(' ') is not ["after", var after, var name, .. var rest, "for", var duration])
            throw Invalid();
        Fault fault = (KindOf(name), rest) switch
        {
            (FaultKind.Ring, []) => new(FaultKind.Ring, FaultTarget.Leader),
            (FaultKind.OneWay, ["to" or "from", var target]) => new(FaultKind.OneWay, Target(target), rest[0] == "to"),
            ({ } kind and not (FaultKind.Ring or FaultKind.OneWay), [var target]) => new(kind, Target(target)),
            _ => throw Invalid(),
        };
        if (!fault.HitsProcesses && fault.Target.Role is TargetRole.Followers or TargetRole.Nodes or TargetRole.Worker)
            throw new FormatException($"Invalid fault '{text}'; a network fault needs one node as its target.");
        return fault with { AfterMs = Ms(after), DurationMs = Ms(duration) };
    }

    /// <summary>Returns the command-line form, which the suites' run.sh describe.</summary>
    public override string ToString()
    {
        string target = Kind switch
        {
            FaultKind.Ring => "",
            FaultKind.OneWay => $" {(IsDeaf ? "to" : "from")} {Target}",
            _ => $" {Target}",
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"after {AfterMs / 1000m:0.###}s {NameOf(Kind)}{target} for {DurationMs / 1000m:0.###}s"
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
