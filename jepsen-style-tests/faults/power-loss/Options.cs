using System.CommandLine;

namespace RaftQueue.PowerLoss;

/// <summary>The options given to run.sh.</summary>
internal sealed class Options(ParseResult result)
{
    private const int CutsPerCluster = 10;

    private readonly int _seed = result.GetValue<int?>("--seed") ?? Random.Shared.Next(1_000_000_000);
    private readonly int? _nodes = result.GetValue<int?>("--nodes");
    private readonly int? _cuts = result.GetValue<int?>("--cuts");
    private readonly string? _fileSystem = result.GetValue<string>("--file-system");
    private readonly string? _control = result.GetValue<string>("--control");
    private readonly bool _isShort = result.GetValue<bool>("--short");

    private int[] ClusterSizes => _nodes is { } nodes ? [nodes] : [1, 3];

    /// <exception cref="FormatException">The arguments are invalid.</exception>
    public static Options Parse(IReadOnlyList<string> arguments)
    {
        ParseResult parsed = new Command("power-loss")
        {
            new Option<int?>("--seed"),
            new Option<int?>("--nodes").AcceptOnlyFromAmong("1", "3"),
            new Option<int?>("--cuts"),
            new Option<string>("--file-system").AcceptOnlyFromAmong([.. FileSystem.All.Select(system => system.Type)]),
            new Option<string>("--control").AcceptOnlyFromAmong(Plan.QuorumMemory, Plan.NoFlushes),
            new Option<bool>("--short"),
        }.Parse(arguments);
        Options options = parsed.Errors is [var error, ..] ? throw new FormatException(error.Message) : new(parsed);
        return options switch
        {
            { _cuts: < 1 } => throw new FormatException("--cuts must be at least 1."),
            { _isShort: true } and not { _nodes: null, _cuts: null, _fileSystem: null, _control: null } =>
                throw new FormatException("--short can be combined only with --seed."),
            { _control: not null } and not { _cuts: null, _fileSystem: null } => throw new FormatException(
                "--control can be combined only with --seed and --nodes."
            ),
            _ => options,
        };
    }

    /// <summary>Returns the plans that must keep every guarantee.</summary>
    public IEnumerable<Plan> Tests()
    {
        if (_control is not null)
            return ClusterSizes.Select(nodes => Plan.ForControl(_control, _seed, nodes));
        if (_isShort)
            return [Draw(0, nodes: 3, cuts: 7), Draw(1, nodes: 1, cuts: 3), Draw(2, nodes: 1, cuts: 3)];
        return ClusterSizes.SelectMany(nodes =>
            Enumerable.Range(0, _cuts ?? 100).Chunk(CutsPerCluster).Select((cuts, index) => Draw(index, nodes, cuts.Length))
        );
    }

    /// <summary>Returns the plans that must lose a confirmed job.</summary>
    public IEnumerable<Plan> Controls() =>
        from nodes in _isShort ? [1] : ClusterSizes
        from control in new[] { Plan.QuorumMemory, Plan.NoFlushes }
        where _control is null && _fileSystem is null
        select Plan.ForControl(control, _seed, nodes);

    private Plan Draw(int index, int nodes, int cuts)
    {
        FileSystem[] systems = [.. FileSystem.All.Where(system => _fileSystem is null || system.Type == _fileSystem)];
        return Plan.Draw(_seed + index, nodes, systems[(uint)(_seed + index) % systems.Length], cuts);
    }
}
