using RaftQueue.Benchmarks;
using RaftQueue.Sweep.Rows;

namespace RaftQueue.Sweep;

/// <summary>Collects the costs per item of all rounds, and prints their medians as a Markdown table.</summary>
internal sealed class Report
{
    private const double AcceptableGrowth = 2;

    private readonly List<(Row Row, int Size, Cost Usual, Cost Large)> _results = [];
    private readonly Dictionary<Row, string> _failures = [];

    public void Add(Row row, int size, Cost usual, Cost large) => _results.Add((row, size, usual, large));

    public void Fail(Row row, string reason) => _failures[row] = reason;

    public bool HasFailed(Row row) => _failures.ContainsKey(row);

    public void Print()
    {
        Dictionary<Row, Line> lines = _results
            .Where(result => !HasFailed(result.Row))
            .GroupBy(result => result.Row)
            .ToDictionary(
                rounds => rounds.Key,
                rounds => new Line(
                    rounds.First().Size,
                    Median(rounds.Select(round => round.Usual)),
                    Median(rounds.Select(round => round.Large))
                )
            );
        Console.WriteLine();
        Console.WriteLine("| Row | Sizes | Item | Plain jobs | Growth | Nodes, µs | Client, µs | Wall, µs | Against its peer |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- | --- | --- | --- |");
        foreach ((Row row, Line line) in lines.OrderByDescending(each => (each.Value.ExcessiveGrowth, each.Value.Large.CpuUs)))
        {
            Cost cost = line.Large;
            string plain = lines.TryGetValue(JobRows.Plain, out Line? job) ? Text(cost.CpuUs / job.Large.CpuUs) : "?";
            string growth = line.ExcessiveGrowth > 0 ? $"**{Text(line.Growth)}**" : Text(line.Growth);
            string against =
                row.Peer is not null && lines.TryGetValue(row.Peer, out Line? peer)
                    ? $"CPU {Text(cost.CpuUs / peer.Large.CpuUs)}, wall {Text(cost.WallUs / peer.Large.WallUs)} ({row.Peer.Name})"
                    : "";
            Console.WriteLine(
                $"| {row.Name} | {line.Size:N0}; {line.Size * 10:N0} | {row.Item} | {plain} | {growth} "
                    + $"| {Text(cost.NodesUs)} | {Text(cost.ClientUs)} | {Text(cost.WallUs)} | {against} |"
            );
        }

        Console.WriteLine();
        foreach ((Row row, string reason) in _failures)
            Console.WriteLine($"FAILED  {row.Name}: {reason.ReplaceLineEndings(" ")}");
        Console.WriteLine($"{lines.Count} passed, {_failures.Count} failed");
    }

    private static Cost Median(IEnumerable<Cost> rounds) =>
        new(
            1,
            CallRate.Median(rounds.Select(cost => cost.NodesUs)),
            CallRate.Median(rounds.Select(cost => cost.ClientUs)),
            CallRate.Median(rounds.Select(cost => cost.WallUs))
        );

    // At a small scale, the variation of a command's start can exceed its work.
    private static string Text(double figure) =>
        figure switch
        {
            >= 10 => $"{figure:N0}",
            >= 1 => $"{figure:0.0}",
            > 0 => $"{figure:G2}",
            _ => "?",
        };

    private sealed record Line(int Size, Cost Usual, Cost Large)
    {
        public double Growth => Usual.CpuUs > 0 ? Large.CpuUs / Usual.CpuUs : double.NaN;

        public double ExcessiveGrowth => Growth > AcceptableGrowth ? Growth : 0;
    }
}
