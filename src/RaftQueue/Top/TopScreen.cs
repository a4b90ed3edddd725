using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Commands;
using RaftQueue.Output;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftQueue.Top;

/// <summary>Fits the columns itself, because a narrow table of Spectre.Console splits job ids despite <c>NoWrap</c>.</summary>
internal static class TopScreen
{
    /// <summary>The number of lines used by titles, table headers and blank lines.</summary>
    private const int OtherLines = 10;

    /// <summary>Renders a snapshot, omitting the queues and jobs that do not fit in <paramref name="height"/> lines.</summary>
    public static IRenderable Draw(TopSnapshot snapshot, int height)
    {
        int nodes = snapshot.Cluster.Shards.Sum(shard => shard.Members.Count);
        int available = Math.Max(4, height - OtherLines - nodes);
        int queues = Math.Min(snapshot.Queues.Count, Math.Max(available / 2, available - snapshot.Running.Count));
        int running = Math.Min(snapshot.Running.Count, available - queues);
        return new Rows(
            new Text(
                $"cluster {snapshot.Cluster.ClusterId}, {snapshot.Queues.Count} queues; press q to quit",
                new Style(decoration: Decoration.Dim)
            ),
            Nodes(snapshot.Cluster),
            Text.Empty,
            Queues(snapshot.Queues.Take(queues)),
            Text.Empty,
            Running(snapshot.Running.Take(running))
        );
    }

    public static string Role(ShardInfo shard, ClusterMember member) =>
        member.Id == shard.Leader ? "leader"
        : member.Role == "learner" ? "learner"
        : "follower";

    private static Table Nodes(ClusterInfo cluster)
    {
        Table table = New("NODE", "ROLE", "HTTP", "LAG");
        foreach (ShardInfo shard in cluster.Shards)
        {
            foreach (ClusterMember member in shard.Members)
            {
                string role = Role(shard, member) + (cluster.Shards.Count > 1 ? $" of shard {shard.Id}" : "");
                bool isKnown = shard.Role == "leader" || member.Id == cluster.NodeId;
                Text lag =
                    !member.Reachable ? new Text("unreachable", Color.Red)
                    : member.Problem is { } problem ? new Text(problem, Color.Red)
                    : new Text(isKnown && member.Lag is { } time ? $"{time.TotalMilliseconds:0} ms" : "-");
                table.AddRow(
                    new Text($"{member.Id}"),
                    new Text(role, role.StartsWith("leader", StringComparison.Ordinal) ? Color.Green : Style.Plain),
                    new Text(member.Http ?? "-"),
                    lag
                );
            }
        }

        return table;
    }

    private static Table Queues(IEnumerable<QueueRates> queues)
    {
        Table table = New("QUEUE", "READY", "LEASED", "SCHEDULED", "RETRYING", "DEAD", "IN/S", "DONE/S", "FAILED/S", "NOW");
        table.Columns[^1].NoWrap = false; // so that this column shrinks on a narrow terminal
        for (int column = 1; column < 9; column++)
            table.Columns[column].RightAligned();
        foreach (QueueRates queue in queues)
        {
            JobCounts counts = queue.Info.Counts;
            table.AddRow(
                new Text(queue.Info.Name),
                Number(counts.Ready),
                Number(counts.Leased, Color.Aqua),
                Number(counts.Scheduled),
                Number(queue.Info.Retrying, Color.Yellow),
                Number(counts.Dead, Color.Red),
                Number(queue.Enqueued),
                Number(queue.Succeeded, Color.Green),
                Number(queue.Failed, Color.Red),
                new Text(QueueLimits.Now(queue.Info), Color.Yellow)
            );
        }

        return table;
    }

    private static Table Running(IEnumerable<JobInfo> jobs)
    {
        Table table = New("WORKER", "QUEUE", "JOB", "ATTEMPT", "FOR");
        foreach (JobInfo job in jobs)
        {
            string time = job.StartedAt is { } start ? Durations.Approximate(DateTimeOffset.UtcNow - start) : "";
            table.AddRow(
                new Text(Colored.OneLine(job.Lease?.Worker ?? "-")),
                new Text(job.Queue),
                new Text(job.Id),
                new Text($"{job.Attempt}"),
                new Text(time)
            );
        }

        return table;
    }

    private static Table New(params string[] columns)
    {
        Table table = new Table().NoBorder();
        foreach (string column in columns)
            table.AddColumn(new TableColumn(new Text(column, new Style(decoration: Decoration.Bold))).NoWrap());
        return table;
    }

    private static Text Number(double value, Color? color = null) =>
        new(
            value.ToString(value is > 0 and < 10 && value % 1 != 0 ? "0.0" : "#,0", CultureInfo.InvariantCulture),
            value > 0 && color is { } some ? some : Style.Plain
        );
}
