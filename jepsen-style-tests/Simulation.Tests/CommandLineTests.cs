using System.Diagnostics;
using System.Globalization;

namespace RaftQueue.Simulation.Tests;

/// <summary>Tests the exit codes and output of the simulator executable.</summary>
[Trait("Category", "Long")]
public sealed class CommandLineTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("--seeds", "0")]
    [InlineData("--minutes", "0")]
    [InlineData("--schedule", "/no/such/file")]
    [InlineData("--seed", "5", "--mutant", "VoteBeforeDurable")]
    public async Task InvalidUsageExitsWithCodeTwo(params string[] arguments)
    {
        (int code, _, string error) = await RunAsync(arguments);
        Assert.Equal(2, code);
        Assert.NotEmpty(error);
    }

    [Theory]
    [InlineData("")]
    [InlineData("no run")]
    [InlineData("{}")]
    [InlineData("{\"Seed\": 5}")]
    [InlineData("[]")]
    [InlineData("null")]
    public async Task AnInvalidRunFileIsAUsageError(string content)
    {
        await File.WriteAllTextAsync(_file, content);
        (int code, _, string error) = await RunAsync("--schedule", _file);
        Assert.Equal(2, code);
        Assert.Contains($"'{_file}' cannot be used: ", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("at=5 kind=Nonsense node=n1")]
    [InlineData("at=5 kind=Die")]
    [InlineData("at=5 kind=Die node=n9")]
    [InlineData("at=5 kind=Die node=leader7")]
    [InlineData("at=x kind=Die node=n1")]
    [InlineData("anything")]
    public void AnInvalidFaultIsReportedWithItsFileName(string line)
    {
        File.WriteAllText(_file, line);
        var error = Assert.Throws<InputException>(() => InputFiles.Schedule(_file, RunCase.Draw(5).Plan));
        Assert.StartsWith($"'{_file}' cannot be used: ", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 1, 1)]
    [InlineData(SimulatedNetwork.MaxNodes, 1, 1)]
    [InlineData(3, 0, 0)]
    [InlineData(3, 1, 3)]
    public void AnImpossibleRunIsRejected(int nodes, int shards, int shardsOfLoad)
    {
        RunCase run = RunCase.Draw(5);
        run = run with
        {
            Plan = run.Plan with { Nodes = nodes, Shards = shards },
            Workload = run.Workload with { Shards = shardsOfLoad },
            Schedule = FaultSchedule.Empty,
        };
        File.WriteAllText(_file, run.ToText());
        Assert.Throws<InputException>(() => InputFiles.Case(_file));
    }

    [Fact]
    public void SeedFilesIgnoreComments()
    {
        File.WriteAllText(_file, "# all\n12\n\n  7 # once failed\n");
        Assert.Equal([12UL, 7UL], InputFiles.Seeds(_file));
        File.WriteAllText(_file, "12\nmany\n");
        Assert.Contains(
            "'many' is not a seed",
            Assert.Throws<InputException>(() => InputFiles.Seeds(_file)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task ARunFromAFileIsReplayedWithVerboseOutput()
    {
        RunCase run = RunCase.Draw(5);
        run = RunCase.Draw(5, run.Plan with { DurationMs = 2_000, HealsMajorityFirst = false });
        await File.WriteAllTextAsync(_file, run.ToText());
        (int code, string output, _) = await RunAsync("--schedule", _file, "--verbose");
        Assert.Equal(0, code);
        Assert.Contains(" ms  all faults heal", output, StringComparison.Ordinal);
        Assert.Contains("#1 client ", output, StringComparison.Ordinal);
        double[] times =
        [
            .. output
                .Split('\n')
                .Where(line => line.Contains(" ms  ", StringComparison.Ordinal))
                .Select(line => double.Parse(line.Split(" ms  ")[0], CultureInfo.InvariantCulture)),
        ];
        Assert.Equal(times.Order(), times);
        Assert.EndsWith("passes\n", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task OtherRunsDoNotUseTheTimeOfFreshSeeds()
    {
        (int code, string output, _) = await RunAsync(
            "--messages",
            "1",
            "--replay",
            "1",
            "--minutes",
            "0.0001",
            "--first",
            "6",
            "--workers",
            "1"
        );
        Assert.Equal(0, code);
        Assert.Contains("fresh seeds: 1, from 6 to 6", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FewerSeedsThanRequestedAreAFailure()
    {
        (int code, string output, _) = await RunAsync("--seeds", "3", "--minutes", "0.0001", "--first", "6", "--workers", "1");
        Assert.Equal(1, code);
        Assert.Contains("FAILED  only 1 of the 3 requested seeds ran", output, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments)
    {
        string simulation = Path.Combine(AppContext.BaseDirectory, "RaftQueue.Simulation.dll");
        var start = new ProcessStartInfo("dotnet")
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        foreach (string argument in (string[])[simulation, .. arguments])
            start.ArgumentList.Add(argument);
        using Process process = Process.Start(start)!;
        Task<string> error = process.StandardError.ReadToEndAsync();
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, output, await error);
    }
}
