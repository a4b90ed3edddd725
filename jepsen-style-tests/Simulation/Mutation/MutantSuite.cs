using System.Diagnostics;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Activates each mutant and runs seeds until the checkers catch it. The catching run must pass without the mutant, which proves
/// that the mutant was the cause. Each worker is a thread, and a mutant is active only on its own thread.
/// </summary>
internal sealed class MutantSuite(IReadOnlyList<MutantCase> cases, int workers, ulong firstSeed)
{
    private const int MostOthers = 5;

    private readonly Lock _gate = new();
    private readonly List<MutantResult> _results = [];
    private int _next;

    public IReadOnlyList<MutantResult> Run(Action<MutantResult> tell)
    {
        List<Thread> threads = [];
        for (int i = 0; i < workers; i++)
        {
            var worker = new Thread(() => Work(tell), CommandLine.StackBytes);
            threads.Add(worker);
            worker.Start();
        }

        foreach (Thread worker in threads) worker.Join();
        return [.. _results.OrderBy(result => result.Case.Bug)];
    }

    private void Work(Action<MutantResult> tell)
    {
        while (true)
        {
            int place = Interlocked.Increment(ref _next) - 1;
            if (place >= cases.Count) return;
            MutantResult result = Hunt(cases[place]);
            lock (_gate)
            {
                _results.Add(result);
                tell(result);
            }
        }
    }

    private MutantResult Hunt(MutantCase planted)
    {
        var watch = Stopwatch.StartNew();
        List<string> others = [];
        for (int i = 0; i < planted.Seeds; i++)
        {
            RunCase run = planted.Shape(firstSeed + (ulong)i);
            RunVerdict verdict = RunWith(planted.Bug, run);
            if (planted.In(verdict.Findings) is not { } finding)
            {
                if (verdict.Failed) others.Add(verdict.Headline);
                continue;
            }

            RunVerdict control = RunWith(Mutant.None, run);
            File.WriteAllText(CaseCommands.PathOf($"planted-{planted.Bug}.json"), run.ToText());
            if (control.Failed) CaseCommands.Report(run, control, CaseCommands.PathOf($"alarm-{planted.Bug}.json"));
            string? alarm = control.Failed ? control.Headline : null;
            return new MutantResult(planted, finding, verdict.Properties, i + 1, alarm, watch.Elapsed.TotalSeconds);
        }

        // The other findings help to explain why the mutant was not caught.
        return new MutantResult(planted, null, string.Join("; ", others.Distinct().Take(MostOthers)), planted.Seeds, null, watch.Elapsed.TotalSeconds);
    }

    public static RunVerdict RunWith(Mutant bug, RunCase run)
    {
        Mutants.Active = bug;
        try
        {
            return RunVerdict.Of(run);
        }
        finally
        {
            Mutants.Active = Mutant.None;
        }
    }
}
