using System.Globalization;

namespace RaftQueue.Nemesis;

/// <summary>The processes that a fault hits. Roles refer to shard 0, at the time when the fault starts.</summary>
/// <param name="Role">How the processes are chosen.</param>
/// <param name="Id">For a node or a worker, its number, starting at 1.</param>
internal readonly record struct FaultTarget(TargetRole Role, int Id = 0)
{
    public static readonly FaultTarget Leader = new(TargetRole.Leader);

    private const string WorkerPrefix = "worker-";

    /// <summary>Parses the format that <see cref="ToString"/> writes, or returns null.</summary>
    public static FaultTarget? Parse(string text) =>
        text switch
        {
            "leader" => Leader,
            "follower" => new(TargetRole.Follower),
            "followers" => new(TargetRole.Followers),
            "nodes" => new(TargetRole.Nodes),
            _ when text.StartsWith(WorkerPrefix, StringComparison.Ordinal) => Numbered(
                TargetRole.Worker,
                text[WorkerPrefix.Length..]
            ),
            _ => Numbered(TargetRole.Node, text),
        };

    public override string ToString() =>
        Role switch
        {
            TargetRole.Node => $"{Id}",
            TargetRole.Worker => $"{WorkerPrefix}{Id}",
            _ => Role.ToString().ToLowerInvariant(),
        };

    private static FaultTarget? Numbered(TargetRole role, string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int id) && id > 0 ? new(role, id) : null;
}
