using System.Collections.Concurrent;
using System.Diagnostics;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Activates each mutant and runs seeds until the checkers catch it. The catching run must pass without the mutant, which proves
/// that the mutant was the cause. Each worker is a thread, and a mutant is active only on its own thread.
/// </summary>
internal sealed class MutantSuite(IReadOnlyList<MutantCase> cases, int workers)
{
    private const int MaxOthers = 5;

    private readonly Lock _gate = new();
    private readonly List<MutantResult> _results = [];

    // Runs are deterministic, and one run often catches many mutants, so it is repeated without a mutant only once.
    private readonly ConcurrentDictionary<string, RunVerdict> _controls = new(StringComparer.Ordinal);
    private int _next;

    public IReadOnlyList<MutantResult> Run(Action<MutantResult> report)
    {
        List<Thread> threads = [];
        for (int i = 0; i < workers; i++)
        {
            var worker = new Thread(() => Work(report), CommandLine.StackBytes);
            threads.Add(worker);
            worker.Start();
        }

        foreach (Thread worker in threads)
            worker.Join();
        return [.. _results.OrderBy(result => result.Case.Mutation)];
    }

    private void Work(Action<MutantResult> report)
    {
        while (true)
        {
            int index = Interlocked.Increment(ref _next) - 1;
            if (index >= cases.Count)
                return;
            MutantResult result = Hunt(cases[index]);
            lock (_gate)
            {
                _results.Add(result);
                report(result);
            }
        }
    }

    private MutantResult Hunt(MutantCase mutantCase)
    {
        var watch = Stopwatch.StartNew();
        List<string> others = [];
        foreach ((int i, RunCase run) in mutantCase.Runs.Index())
        {
            RunVerdict verdict = RunWith(mutantCase.Mutation, run, mutantCase.Scenario);
            if (mutantCase.FindExpected(verdict.Findings) is not { } finding)
            {
                if (verdict.Failed)
                    others.Add(verdict.Headline);
                continue;
            }

            string text = run.ToText();
            RunVerdict control = mutantCase.Scenario?.Invoke(run.Seed)
                ?? _controls.GetOrAdd(text, _ => RunWith(Mutant.None, run));
            if (mutantCase.Scenario is null)
                File.WriteAllText(CaseCommands.PathOf($"mutant-{mutantCase.Mutation}.json"), text);
            if (control.Failed)
                CaseCommands.Report(run, control, CaseCommands.PathOf($"alarm-{mutantCase.Mutation}.json"));
            string? alarm = control.Failed ? control.Headline : null;
            return new MutantResult(mutantCase, finding, verdict.Properties, i + 1, alarm, watch.Elapsed.TotalSeconds)
            {
                Seed = run.Seed,
            };
        }

        // No run produced the expected violation. Report the other violations, which help to explain why the mutant (a deliberate
        // bug) was not caught.
        return new MutantResult(
            mutantCase,
            null,
            string.Join("; ", others.Distinct().Take(MaxOthers)),
            mutantCase.Seeds,
            null,
            watch.Elapsed.TotalSeconds
        );
    }

    public static RunVerdict RunWith(Mutant mutant, RunCase run, Func<ulong, RunVerdict>? scenario = null)
    {
        Mutants.Active = mutant;
        try
        {
            return scenario?.Invoke(run.Seed) ?? RunVerdict.Of(run);
        }
        finally
        {
            Mutants.Active = Mutant.None;
        }
    }
}
