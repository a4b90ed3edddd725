using System.Globalization;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using Xunit.Abstractions;

namespace RaftQueue.Jobs.Tests.Costs;

/// <summary>
/// Compares the most expensive inputs with plain enqueues, and prints the rows of docs/internals/command-costs.md.
/// </summary>
public sealed class CommandCostTests(ITestOutputHelper output)
{
    private const int ReferenceJobs = 25_000;

    // A command may take as long as enqueuing this many empty jobs, and one more for every few bytes of its body.
    private const int AllowedJobs = 400_000;
    private const int BytesPerAllowedJob = 8;

    private static readonly CostCase[] s_cases =
    [
        .. JobCosts.Cases,
        .. LeaseCosts.Cases,
        .. ResourceCosts.Cases,
        .. MessageAndTreeCosts.Cases,
    ];

    public static IEnumerable<object[]> Inputs => s_cases.Select(one => new object[] { one.Type, one.Input });

    [Fact]
    public void EveryCommandHasACase() =>
        Assert.Equal([CommandType.None], Enum.GetValues<CommandType>().Except(s_cases.Select(one => one.Type)));

    [Theory]
    [MemberData(nameof(Inputs))]
    [Trait("Category", "Long")]
    public void TheCostIsBoundedByTheSize(CommandType type, string input)
    {
        CostCase tested = s_cases.Single(one => one.Type == type && one.Input == input);
        using (var warmUp = new CostScenario(divisor: 20))
            warmUp.Measure(type, tested.Prepare(warmUp));

        using var scenario = new CostScenario();
        byte[] body = tested.Prepare(scenario);
        double ms = scenario.Measure(type, body);
        Assert.Equal(tested.Code, Assert.Single(scenario.Shard.Replica.Output.Codes));

        double jobs = ms / MsPerEmptyJob();
        output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"| {type} | {input} | {body.Length:N0} | {ms:N1} | {ms * 1e6 / body.Length:N0} | {jobs:N0} |"
            )
        );
        Assert.InRange(jobs, 0, AllowedJobs + (body.Length / BytesPerAllowedJob));
    }

    private static double MsPerEmptyJob()
    {
        using var scenario = new CostScenario();
        byte[] body = Bodies.Enqueue("q", single: false, [.. Enumerable.Repeat(new PlainJob { Payload = null }, ReferenceJobs)]);
        return scenario.Measure(CommandType.Enqueue, body) / ReferenceJobs;
    }
}
