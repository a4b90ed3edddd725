using RaftQueue.Primitives;
using RaftQueue.Upgrade;

if (args is not [string previous, string current, "newest" or "test-only", string directory, .. { Length: <= 1 } founder])
{
    Console.Error.WriteLine(
        "usage: PREVIOUS_PROGRAM CURRENT_PROGRAM newest|test-only DIRECTORY [VERSION_3_PROGRAM] (see run.sh)"
    );
    return 2;
}

byte version = args[2] == "newest" ? ClusterVersions.Newest : ClusterVersions.TestOnly;
var checks = new Checks();
using (var upgrade = new RollingUpgrade(previous, current, version, directory, checks))
{
    try
    {
        await upgrade.RunAsync(founder.SingleOrDefault());
    }
    catch (Exception exception)
    {
        checks.That("the upgrade runs to its end", false, exception.ToString());
    }

    if (checks.Failed > 0)
        upgrade.PrintLogs();
}

Console.WriteLine($"{checks.Passed} passed, {checks.Failed} failed");
return checks.Failed == 0 ? 0 : 1;
