using System.Globalization;
using System.Net;
using System.Text;

namespace RaftQueue.Nemesis;

/// <summary>Renders a fault injection run as a self-contained HTML page, written for readers who do not know Raft.</summary>
internal static class Report
{
    private const string Style = """
        :root { color-scheme: light dark; --ink: light-dark(#1c2430, #e4e8ee); --faint: light-dark(#d8dde4, #3a424e); --soft: light-dark(#5b6675, #9aa5b4); }
        body { font: 16px/1.5 system-ui, sans-serif; color: var(--ink); background: light-dark(#fff, #14181e); max-width: 62rem; margin: 2rem auto; padding: 0 1rem; }
        h1 { font-size: 1.7rem; line-height: 1.25; } h2 { font-size: 1.2rem; margin: 2.2rem 0 .4rem; } p { margin: .5rem 0; }
        svg { width: 100%; height: auto; display: block; } svg text { font-size: 12px; fill: var(--soft); }
        table { border-collapse: collapse; width: 100%; } th, td { text-align: left; padding: .3rem .8rem .3rem 0; border-bottom: 1px solid var(--faint); vertical-align: top; }
        td.number, th.number { text-align: right; white-space: nowrap; } code { font-size: .85em; overflow-wrap: anywhere; }
        .grid { stroke: var(--faint); } .leader { stroke: var(--ink); stroke-width: 1.5; stroke-dasharray: 4 3; }
        .line { fill: none; stroke-width: 2; stroke-linejoin: round; stroke-linecap: round; }
        .accepted, .middle { stroke: #2563eb; } .finished { stroke: #15924b; } .slowest { stroke: #c2410c; }
        .fault { opacity: .28; } .key { display: inline-block; width: .9em; height: .9em; margin: 0 .35em 0 0; vertical-align: -.1em; }
        .cut { fill: #e11d48; background: #e11d48; } .one-way { fill: #f97316; background: #f97316; } .bridge { fill: #a855f7; background: #a855f7; }
        .ring { fill: #0ea5e9; background: #0ea5e9; } .kill { fill: #64748b; background: #64748b; } .pause { fill: #eab308; background: #eab308; }
        .stop { fill: #14b8a6; background: #14b8a6; }
        .ok { color: light-dark(#15803d, #4ade80); } .bad { color: light-dark(#b91c1c, #f87171); } .ok, .bad { font-weight: 600; white-space: nowrap; }
        """;

    private const string NoMajorityNote = "<br><small>No majority of the machines was available, so work had to wait.</small>";

    public static void Write(string path, RunSummary run) => File.WriteAllText(path, Page(run));

    private static string Page(RunSummary run)
    {
        int kept = run.Guarantees.Count(promise => promise.Finding is null);
        bool isGood = kept == run.Guarantees.Count;
        string headline = isGood
            ? $"{run.Jobs:N0} jobs went through {run.Faults.Count} faults, and none was lost"
            : $"{run.Guarantees.Count - kept} of {run.Guarantees.Count} guarantees were violated";
        double[] waits = [.. run.Writes.Select(write => write.Received - write.Sent).Order().DefaultIfEmpty()];
        IEnumerable<double> times =
        [
            run.Start + 1,
            .. run.Accepted,
            .. run.Finished,
            .. run.Faults.Select(fault => fault.Injected.End),
        ];
        double seconds = Math.Ceiling(times.Max() - run.Start);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"""
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width">
            <title>RaftQueue: {headline}</title>
            <style>
            {Style}
            </style>
            <h1 class="{(isGood ? "ok" : "bad")}" style="white-space:normal">{headline}</h1>
            <p>RaftQueue stores its jobs on several machines ({run.Nodes} in this test), so no work is lost if a machine or its network link fails.
            One machine leads, and the others replicate its changes. If the leader is unreachable, the others automatically elect a new one.
            {run.Description}</p>
            <p>Half of the responses arrived within {1000 * waits[waits.Length / 2]:0} ms, and the slowest took <b>{waits[
                ^1
            ]:0.0} s</b>. If a machine fails during a request,
            the client retries on another machine, which does not duplicate the job.</p>
            <h2>Guarantees</h2>
            <table>{Promises(run)}</table>
            <h2>Jobs per second</h2>
            <p><b class="ok">Green</b>: finished. <b style="color:#2563eb">Blue</b>: accepted. Colored bands: a fault is active. Dashed lines: a new leader took over.
            The load is deliberately low so that every job can be tracked. At the end, clients stop enqueuing and finish the remaining jobs.<br>{Legend(
                run
            )}</p>
            {Rates(run, seconds)}
            <h2>Response times</h2>
            <p><b style="color:#2563eb">Blue</b>: the median. <b style="color:#c2410c">Orange</b>: the slowest response in each second. Each grid line is ten times the one below it.
            A gap means a second without a response.</p>
            {ResponseTimes(run, seconds)}
            <h2>Faults and their impact</h2>
            <table><tr><th class="number">At<th>What happened<th class="number">Healed after<th class="number">Longest wait</tr>{Faults(
                run
            )}</table>
            <h2>Try it yourself</h2>
            <p>To replay these faults: <code>{WebUtility.HtmlEncode(run.ReplayCommand)}</code></p>
            </html>

            """
        );
    }

    private static string Promises(RunSummary run) =>
        string.Concat(
            run.Guarantees.Select(promise =>
                $"""<tr><td class="{(promise.Finding is null ? "ok\">✓ held" : "bad\">✗ broken")}<td>{promise.Text}{(promise.Finding is null ? "" : $"<br><code>{WebUtility.HtmlEncode(promise.Finding)}</code>")}</tr>"""
            )
        );

    private static string Legend(RunSummary run) =>
        string.Concat(
            run.Faults.Select(fault => fault.Injected.Fault.Kind)
                .Distinct()
                .Order()
                .Select(kind => $"""<span class="key {Fault.NameOf(kind)}"></span>{Label(kind)} &ensp; """)
        );

    private static string Label(FaultKind kind) =>
        kind switch
        {
            FaultKind.Cut => "cut off",
            FaultKind.OneWay => "cut in one direction",
            FaultKind.Bridge => "connected through one machine only",
            FaultKind.Ring => "neighbours only",
            FaultKind.Kill => "dead",
            FaultKind.Stop => "shut down",
            _ => "frozen",
        };

    private static string Faults(RunSummary run)
    {
        var rows = new StringBuilder();
        foreach (FaultImpact fault in run.Faults)
        {
            rows.Append(
                CultureInfo.InvariantCulture,
                $"""<tr><td class="number">{fault.Injected.Start - run.Start:0.0} s<td>{fault.Injected}{(fault.LostMajority ? NoMajorityNote : "")}<td class="number">{fault.Injected.End - fault.Injected.Start:0.0} s<td class="number">{1000 * fault.WaitSeconds:N0} ms</tr>"""
            );
        }

        return rows.ToString();
    }

    private static Chart Rates(RunSummary run, double seconds)
    {
        IEnumerable<double?> Of(IReadOnlyList<double> times) =>
            Enumerable.Range(0, (int)seconds).Select(second => (double?)times.Count(time => (int)(time - run.Start) == second));
        double highest = Math.Max(4, Of(run.Accepted).Concat(Of(run.Finished)).Max() ?? 0);
        double step = Math.Pow(10, Math.Floor(Math.Log10(highest / 2)));
        if (highest / step > 8)
            step *= 4;
        IEnumerable<(double, string)> ticks = Enumerable
            .Range(0, 20)
            .Select(tick => (tick * step, (tick * step).ToString("N0", CultureInfo.InvariantCulture)));
        return new Chart("jobs per second over time", run, seconds, highest * 1.05, isLogarithmic: false, ticks)
            .Line("accepted", Of(run.Accepted))
            .Line("finished", Of(run.Finished));
    }

    private static Chart ResponseTimes(RunSummary run, double seconds)
    {
        ILookup<int, double> times = run.Writes.ToLookup(
            write => (int)(write.Received - run.Start),
            write => 1000 * (write.Received - write.Sent)
        );
        IEnumerable<double?> At(double share) =>
            Enumerable
                .Range(0, (int)seconds)
                .Select(second =>
                    times[second].Order().ToList() is { Count: > 0 } sorted
                        ? sorted[(int)((sorted.Count - 1) * share)]
                        : (double?)null
                );
        return new Chart(
            "response time over time",
            run,
            seconds,
            10_000,
            isLogarithmic: true,
            [(1, "1 ms"), (10, "10 ms"), (100, "0.1 s"), (1_000, "1 s"), (10_000, "10 s")]
        )
            .Line("middle", At(0.5))
            .Line("slowest", At(1));
    }
}
