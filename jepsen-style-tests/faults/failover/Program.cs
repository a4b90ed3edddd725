using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Failover;
using RaftQueue.Harness;
using RaftQueue.Nemesis;

// Runs an application while its nodes and workers are killed, frozen and stopped, and checks what its callers and handlers saw.
// FsCheck generates the workload and the faults, and shrinks both after a failure. Started by run.sh, which builds the programs.
Options options;
try
{
    options = Options.Parse(args);
}
catch (FormatException error)
{
    Console.Error.WriteLine(error.Message);
    return 2;
}

Console.WriteLine($"seed {options.Seed}: {options.Language}, {options.Nodes} nodes, {options.Shards} shard(s)");
var results = new Dictionary<Scenario, ScenarioResult>(ReferenceEqualityComparer.Instance);
ScenarioResult? first = null;
double shrinkEnd = 0;
Gen<Scenario> scenarios = Scenario
    .Generate(options.Seconds)
    .Select(generated => new Scenario(options.Workload ?? generated.Workload, options.Schedule ?? generated.Schedule));
Scenario? smallest = ScenarioProperty.FindFailure(scenarios, options.Seed, Run, () => Clock.Now < shrinkEnd);

ScenarioResult result = smallest is null ? first! : results[smallest];
var verdict = new Verdict();
if (result.Summary is { } summary)
{
    Console.WriteLine(string.Join('\n', summary.Lines()));
    Report.Write(options.Report, summary);
    Console.WriteLine($"report: {options.Report}");
}

foreach ((Guarantee guarantee, _) in result.Checks)
    verdict.Check($"{guarantee.Text}. {guarantee.Finding}", guarantee.Finding is null);
if (smallest is null && options is { Workload: null, Schedule: null, Seconds: >= 60 })
{
    // A checker passes trivially if it has nothing to examine. Shorter and explicit scenarios need not exercise every promise.
    foreach ((Guarantee guarantee, int cases) in result.Checks)
        verdict.Check($"The run has no case of this promise: {guarantee.Text}", cases > 0);
}

if (verdict.Failed > 0)
    Console.WriteLine($"logs: {result.Directory}\nto replay: {options.CommandFor(smallest ?? results.Keys.Single())}");
Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 ? 0 : 1;

IReadOnlyList<string> Run(Scenario scenario)
{
    Console.WriteLine($"running {scenario.Workload.Count} activities with {scenario.Schedule.Faults.Count} faults");
    ScenarioResult outcome = ScenarioResult.Of(scenario, options, Path.Combine(options.Directory, $"run{results.Count + 1}"));
    results[scenario] = outcome;
    if (outcome.Broken is [var broken, ..])
        Console.WriteLine($"broken: {broken.Text}. {broken.Finding}");
    if (first is null)
    {
        (first, shrinkEnd) = (outcome, Clock.Now + options.ShrinkTime.TotalSeconds);
        if (outcome.Broken.Count > 0 && options.ShrinkTime > TimeSpan.Zero)
            Console.WriteLine($"shrinking for up to {options.ShrinkTime.TotalMinutes} minutes: {options.CommandFor(scenario)}");
    }
    else
    {
        // The nodes' data takes up to 2 GB for each run, so a failure during shrinking keeps only its logs and events.
        foreach (string directory in outcome.Broken.Count > 0 ? Directory.GetDirectories(outcome.Directory) : [outcome.Directory])
            Directory.Delete(directory, recursive: true);
    }

    return [.. outcome.Broken.Select(guarantee => guarantee.Text)];
}
