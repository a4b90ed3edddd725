// Times the features through every interface, and lists the worst first. See README.md.
using System.CommandLine;
using System.Text.RegularExpressions;
using RaftQueue.Sweep;
using RaftQueue.Sweep.Rows;

var only = new Option<string>("--only") { Description = "A regular expression that selects rows by name." };
var scale = new Option<double>("--scale") { Description = "A factor for all sizes.", DefaultValueFactory = _ => 1 };
var rounds = new Option<int>("--rounds") { Description = "The rounds of each median.", DefaultValueFactory = _ => 1 };
var seed = new Option<int?>("--seed") { Description = "The seed of the inputs. Default: a new one." };
var command = new RootCommand("Times the features through every interface.") { only, scale, rounds, seed };
command.SetAction(
    async (parsed, stop) =>
    {
        Row[] all =
        [
            .. JobRows.All,
            .. ReadRows.All,
            .. BulkRows.All,
            .. ScheduleRows.All,
            .. ClientRows.All,
            .. CommandRows.All,
            .. ProtocolRows.All,
            .. HangfireRows.All,
        ];
        var pattern = new Regex(parsed.GetValue(only) ?? "", RegexOptions.IgnoreCase, TimeSpan.FromSeconds(10));
        Row[] selected = [.. all.Where(row => pattern.IsMatch(row.Name))];
        if (selected.Length == 0 || parsed.GetValue(rounds) < 1 || parsed.GetValue(scale) is not (> 0 and <= 1000))
        {
            Console.Error.WriteLine("--only must match a row, --rounds be at least 1, and --scale be above 0 and at most 1000.");
            return 2;
        }

        Row[] rows = [.. selected.SelectMany(row => new[] { JobRows.Plain, row.Peer, row }).OfType<Row>().Distinct()];
        var run = new SweepRun(parsed.GetValue(seed) ?? Random.Shared.Next(1_000_000), parsed.GetValue(scale));
        return await run.RunAsync(rows, parsed.GetValue(rounds), stop) ? 0 : 1;
    }
);

// After a signal, the current row needs time to stop its processes.
return await command.Parse(args).InvokeAsync(new() { ProcessTerminationTimeout = TimeSpan.FromMinutes(2) });
