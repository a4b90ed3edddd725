using System.Globalization;
using RaftQueue.Overload;

// Runs each row on a new cluster. Started by run.sh, which creates the control groups and counts the checks.
List<string> names = [.. args[2..]];
bool isCurve = names.Remove("--curve");
bool isExcept = names.Remove("--except");
int runs = TakeNumber("--runs") ?? 1;
int? cores = TakeNumber("--cores");
Row[] rows = [.. Row.All(isCurve).Select(row => row with { VisibleCores = cores ?? row.VisibleCores })];
if (names.Except(rows.Select(row => row.Name)).FirstOrDefault() is { } unknown)
{
    Console.Error.WriteLine($"'{unknown}' is not an option or one of {string.Join(", ", rows.Select(row => row.Name))}.");
    return 2;
}

foreach (Row row in rows.Where(row => names.Count == 0 || names.Contains(row.Name) != isExcept))
{
    var report = new Report(row.Name);
    for (int run = 1; run <= runs; run++)
    {
        Console.WriteLine($"== {row.Name}, run {run} of {runs}");
        try
        {
            using var trial = new Trial(row, report, scratch: args[0], groupPrefix: args[1], run);
            trial.Start();
            row.Run(trial);
            trial.CheckJobs();
        }
        catch (Exception exception) when (exception is IOException or TimeoutException)
        {
            report.Check($"the row runs to its end ({exception.Message})", false);
        }
    }

    report.PrintMedians();
}

return 0;

int? TakeNumber(string option)
{
    if (names.IndexOf(option) is not (>= 0 and int at))
        return null;
    int number = int.Parse(names[at + 1], CultureInfo.InvariantCulture);
    names.RemoveRange(at, 2);
    return number;
}
