using System.CommandLine;
using RaftQueue.Harness;
using RaftQueue.Scale;

// Fills a three-process cluster with scheduled jobs and measures memory, latency, restart time and node replacement.
ParseResult parsed = ScaleOptions.CreateCommand().Parse(args);
if (parsed.Action is not null) // --help, or an error
    return await parsed.InvokeAsync();
var options = new ScaleOptions(parsed);
var verdict = new Verdict();
try
{
    if (options.PurgeOnly)
    {
        PurgeRun.Run(options, verdict);
    }
    else if (options.SearchOnly)
    {
        SearchRun.Run(options, verdict);
    }
    else if (options.RecoveryOnly)
    {
        RecoveryRun.Run(options, verdict);
    }
    else if (options.SchedulesOnly)
    {
        await ScheduleComparison.RunAsync(options, verdict);
    }
    else if (options.Lists is { } compared)
    {
        new ListComparison(options, compared).Run(verdict);
    }
    else if (options.Earlier is { } earlier)
    {
        await new DiskComparison(options, earlier).RunAsync(verdict);
    }
    else
    {
        if (options.FewJobs < options.Jobs)
            ScaleRun.Few(options, verdict);
        ScaleRun.Large(options, verdict);
        ScaleRun.Many(options, verdict);
    }
}
catch (Exception exception) when (exception is IOException or HttpRequestException)
{
    verdict.Check(exception.Message, false);
}

Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;
