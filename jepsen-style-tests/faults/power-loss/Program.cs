using RaftQueue.Harness;
using RaftQueue.PowerLoss;

// Cuts the power to real nodes while clients work, then checks the history. Started by run.sh, in private namespaces.
// Usage: RaftQueue.PowerLoss RAFTQUEUE DIRECTORY [the options of run.sh]
const int MaxControlAttempts = 5;
Options options;
try
{
    options = Options.Parse(args[2..]);
}
catch (FormatException error)
{
    Console.Error.WriteLine(error.Message);
    return 2;
}

var verdict = new Verdict();
var tests = new List<Trial>();
foreach (Plan plan in options.Tests())
    Report(plan, RunTest);
foreach (Plan plan in options.Controls())
    Report(plan, RunControl);
List<long> lostBytes = [.. tests.SelectMany(trial => trial.LostBytes)];
Console.WriteLine(
    $"{lostBytes.Count} cuts, of which {lostBytes.Count(bytes => bytes > 0)} dropped writes from a disk's cache; "
        + $"{tests.Sum(trial => trial.ConfirmedJobs):N0} confirmed jobs were checked"
);
Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;

void Report(Plan plan, Action<Plan> run)
{
    int failedBefore = verdict.Failed;
    try
    {
        run(plan);
    }
    catch (Exception exception)
    {
        verdict.Check($"{plan.Name}: {(exception is IOException ? exception.Message : exception)}", false);
    }

    if (verdict.Failed > failedBefore)
        Console.WriteLine($"the nodes' files are in {Path.Combine(args[1], plan.Name)}\nto replay these cuts: {plan.Command}");
}

Trial NewTrial(Plan plan) => new(args[0], Path.Combine(args[1], plan.Name), plan, verdict);

void RunTest(Plan plan)
{
    tests.Add(NewTrial(plan));
    foreach ((string property, string? finding) in tests[^1].Run())
        verdict.Check($"{plan.Name}: {Shorten(finding ?? property)}", finding is null);
}

// With quorum-memory, a cut loses nothing if the nodes happen to have just synced, so a control has several attempts.
void RunControl(Plan plan)
{
    string? loss = Enumerable
        .Range(0, MaxControlAttempts)
        .SelectMany(_ => NewTrial(plan).Run())
        .Select(found => found.Finding)
        .FirstOrDefault(IsLostJob);
    verdict.Check($"{plan.Name}: the checkers found no lost job in this control", loss is not null);
    if (loss is not null)
        Console.WriteLine($"{plan.Name}: the control loses confirmed work, as it must: {Shorten(loss)}");
}

static bool IsLostJob(string? finding) =>
    finding is ['P', '1', ':', ..] && finding.Contains(" lost job ", StringComparison.Ordinal);

// A finding can quote large payloads.
static string Shorten(string finding) => finding.Length > 400 ? $"{finding[..200]}…{finding[^200..]}" : finding;
