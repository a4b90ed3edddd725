using System.Globalization;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Hosting;

public sealed class LoopTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public void NoWakeIsLost()
    {
        const int Items = 200_000;
        using var done = new ManualResetEventSlim();
        int posted = 0;
        int taken = 0;
        var body = new Body(() =>
        {
            taken = Math.Max(taken, Volatile.Read(ref posted));
            if (taken == Items) done.Set();
            return ILoopBody.Never;
        });
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start("test", body);
        for (int i = 0; i < Items; i++)
        {
            Interlocked.Increment(ref posted);
            loop.Wake();
        }

        Assert.True(done.Wait(Patience));
        loop.Stop();
    }

    [Fact]
    public void ALoopRunsAgainWhenItSaid()
    {
        var clock = new SystemClock();
        using var done = new ManualResetEventSlim();
        long due = long.MinValue;
        int early = 0;
        int runs = 0;
        var body = new Body(() =>
        {
            long now = clock.MonotonicMicroseconds;
            if (now < due) early++;
            if (++runs == 20) done.Set();
            return due = now + 2_000;
        });
        ILoopHandle loop = new ThreadLoopHost(clock, (_, _) => { }).Start("test", body);
        Assert.True(done.Wait(Patience));
        loop.Stop();
        Assert.Equal(0, early);
        int after = runs;
        loop.Wake();
        loop.Stop();
        Assert.Equal(after, runs);
    }

    [Fact]
    public async Task WhatLeavesALoopIsHandedOnOnce()
    {
        var bug = new InvalidOperationException("bug");
        var told = new TaskCompletionSource<(string, Exception)>();
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (name, exception) => told.SetResult((name, exception)))
            .Start("broken", new Body(() => throw bug));
        Assert.Equal(("broken", bug), await told.Task.WaitAsync(Patience));
        loop.Wake();
        loop.Stop();
    }

    [Fact]
    public void CallersThatRunALoopTakeTurnsAndLoseNothing()
    {
        const int Callers = 3, Items = 50_000;
        using var done = new ManualResetEventSlim();
        int posted = 0, inside = 0, overlaps = 0, byCallers = 0;
        var body = new Body(() =>
        {
            if (Interlocked.Increment(ref inside) > 1) Interlocked.Increment(ref overlaps);
            if (Thread.CurrentThread.Name != "test") byCallers++;
            if (Volatile.Read(ref posted) == Callers * Items) done.Set();
            Thread.SpinWait(10);
            Interlocked.Decrement(ref inside);
            return ILoopBody.Never;
        });
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start("test", body);
        Parallel.For(0, Callers, _ =>
        {
            for (int i = 0; i < Items; i++)
            {
                Interlocked.Increment(ref posted);
                loop.RunHere();
            }
        });
        Assert.True(done.Wait(Patience));
        // the loop's own thread may have run every iteration so far
        RunHereUntil(loop, () => Volatile.Read(ref byCallers) > 0);
        loop.Stop();
        Assert.Equal(0, overlaps);
    }

    [Fact]
    public void TheTimeThatABodyTellsACallerIsKept()
    {
        var clock = new SystemClock();
        using var again = new ManualResetEventSlim();
        bool hasAsked = false;
        ILoopHandle loop = new ThreadLoopHost(clock, (_, _) => { }).Start("test", new Body(() =>
        {
            if (hasAsked) again.Set();
            if (hasAsked || Thread.CurrentThread.Name == "test") return ILoopBody.Never;
            hasAsked = true;
            return clock.MonotonicMicroseconds + 2_000;
        }));
        RunHereUntil(loop, () => hasAsked);
        Assert.True(again.Wait(Patience));
        loop.Stop();
    }

    [Fact]
    public void WhatLeavesACallersTurnEndsTheLoopAndNotTheCaller()
    {
        var told = new List<string>();
        int turnsAfter = 0;
        ILoopHandle loop = null!;
        var host = new ThreadLoopHost(new SystemClock(), (name, _) =>
        {
            told.Add(name);
            loop.Stop();
        });
        loop = host.Start("test", new Body(() =>
        {
            if (told.Count > 0) turnsAfter++;
            return Thread.CurrentThread.Name == "test" ? ILoopBody.Never : throw new InvalidOperationException("bug");
        }));
        RunHereUntil(loop, () => told.Count > 0);
        loop.RunHere();
        loop.Wake();
        loop.Stop();
        Assert.Equal(["test"], told);
        Assert.Equal(0, turnsAfter);
    }

    [Fact]
    public async Task AStopWaitsForACallersTurn()
    {
        using var inside = new ManualResetEventSlim();
        using var leave = new ManualResetEventSlim();
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start("test", new Body(() =>
        {
            if (Thread.CurrentThread.Name == "test") return ILoopBody.Never;
            inside.Set();
            leave.Wait(Patience);
            return ILoopBody.Never;
        }));
        Task caller = Task.Factory.StartNew(() => RunHereUntil(loop, () => inside.IsSet), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        Assert.True(inside.Wait(Patience));
        Task stopping = Task.Run(loop.Stop);
        await Task.Delay(100);
        Assert.False(stopping.IsCompleted);
        leave.Set();
        await Task.WhenAll(caller, stopping).WaitAsync(Patience);
    }

    [Fact]
    public async Task ALoopIsWokenOnlyWhereItWouldComeTooLate()
    {
        var clock = new SystemClock();
        long inAMinute = clock.MonotonicMicroseconds + 60_000_000;
        using var turns = new SemaphoreSlim(0);
        ILoopHandle loop = new ThreadLoopHost(clock, (_, _) => { }).Start("test", new Body(() =>
        {
            turns.Release();
            return inAMinute;
        }));
        Assert.True(await turns.WaitAsync(Patience));

        // A call that races with the end of an iteration wakes the loop anyway, so repeat until the loop stays asleep.
        using var patience = new CancellationTokenSource(Patience);
        do loop.WakeBy(inAMinute);
        while (await turns.WaitAsync(100, patience.Token));

        loop.WakeBy(inAMinute - 1);
        Assert.True(await turns.WaitAsync(Patience));
        loop.Stop();
    }

    /// <summary>
    /// Calls <c>RunHere</c> until the condition holds. A call made while the loop's own thread is running an iteration only wakes
    /// that thread.
    /// </summary>
    private static void RunHereUntil(ILoopHandle loop, Func<bool> condition) => Assert.True(SpinWait.SpinUntil(
        () =>
        {
            Thread.Sleep(10);
            loop.RunHere();
            return condition();
        },
        Patience));

    /// <summary>Field 19 of a thread's stat file is its nice value (proc(5)).</summary>
    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 0)]
    public async Task ALoopThatGivesWayHasLessWeight(bool givesWay, int more)
    {
        var seen = new TaskCompletionSource<string>();
        var body = new Body(() =>
        {
            seen.TrySetResult(File.ReadAllText("/proc/thread-self/stat"));
            return ILoopBody.Never;
        });
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start("test", body, givesWay);
        string stat = await seen.Task.WaitAsync(Patience);
        loop.Stop();
        Assert.Equal(Math.Min(Nice(File.ReadAllText("/proc/self/stat")) + more, 19), Nice(stat));

        static int Nice(string stat) => int.Parse(stat[stat.LastIndexOf(')')..].Split(' ')[17], CultureInfo.InvariantCulture);
    }

    private sealed class Body(Func<long> run) : ILoopBody
    {
        public long RunOnce() => run();
    }
}
