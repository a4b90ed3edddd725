using System.Globalization;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Hosting;

public sealed class LoopTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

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
            if (taken == Items)
                done.Set();
            return ILoopBody.Never;
        });
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start("test", body);
        for (int i = 0; i < Items; i++)
        {
            Interlocked.Increment(ref posted);
            loop.Wake();
        }

        Assert.True(done.Wait(WaitTimeout));
        loop.Stop();
    }

    [Fact]
    public void ALoopRunsAgainAtTheRequestedTime()
    {
        var clock = new SystemClock();
        using var done = new ManualResetEventSlim();
        long due = long.MinValue;
        int early = 0;
        int runs = 0;
        var body = new Body(() =>
        {
            long now = clock.MonotonicMicroseconds;
            if (now < due)
                early++;
            if (++runs == 20)
                done.Set();
            return due = now + 2_000;
        });
        ILoopHandle loop = new ThreadLoopHost(clock, (_, _) => { }).Start("test", body);
        Assert.True(done.Wait(WaitTimeout));
        loop.Stop();
        Assert.Equal(0, early);
        int after = runs;
        loop.Wake();
        loop.Stop();
        Assert.Equal(after, runs);
    }

    [Fact]
    public async Task AnExceptionFromALoopIsReportedOnce()
    {
        var bug = new InvalidOperationException("bug");
        var reported = new TaskCompletionSource<(string, Exception)>();
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (name, exception) =>
            reported.SetResult((name, exception))
        ).Start("broken", new Body(() => throw bug));
        Assert.Equal(("broken", bug), await reported.Task.WaitAsync(WaitTimeout));
        loop.Wake();
        loop.Stop();
    }

    [Fact]
    public void CallersThatRunALoopTakeTurnsAndLoseNothing()
    {
        const int Callers = 3,
            Items = 50_000;
        using var done = new ManualResetEventSlim();
        int posted = 0,
            inside = 0,
            overlaps = 0,
            byCallers = 0;
        var body = new Body(() =>
        {
            if (Interlocked.Increment(ref inside) > 1)
                Interlocked.Increment(ref overlaps);
            if (Thread.CurrentThread.Name != "test")
                byCallers++;
            if (Volatile.Read(ref posted) == Callers * Items)
                done.Set();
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
                loop.RunInline();
            }
        });
        Assert.True(done.Wait(WaitTimeout));
        // The loop's own thread may have run every iteration so far, so make sure that at least one runs inline on a calling
        // thread.
        RunHereUntil(loop, () => Volatile.Read(ref byCallers) > 0);
        loop.Stop();
        Assert.Equal(0, overlaps);
    }

    [Fact]
    public void AWakeTimeReturnedDuringAnInlineRunIsHonored()
    {
        var clock = new SystemClock();
        using var again = new ManualResetEventSlim();
        bool hasAsked = false;
        ILoopHandle loop = new ThreadLoopHost(clock, (_, _) => { }).Start(
            "test",
            new Body(() =>
            {
                if (hasAsked)
                    again.Set();
                if (hasAsked || Thread.CurrentThread.Name == "test")
                    return ILoopBody.Never;
                hasAsked = true;
                return clock.MonotonicMicroseconds + 2_000;
            })
        );
        RunHereUntil(loop, () => hasAsked);
        Assert.True(again.Wait(WaitTimeout));
        loop.Stop();
    }

    [Fact]
    public void AnExceptionDuringAnInlineRunStopsTheLoopButNotTheCaller()
    {
        var reported = new List<string>();
        int turnsAfter = 0;
        ILoopHandle loop = null!;
        var host = new ThreadLoopHost(new SystemClock(), (name, _) =>
        {
            reported.Add(name);
            loop.Stop();
        });
        loop = host.Start(
            "test",
            new Body(() =>
            {
                if (reported.Count > 0)
                    turnsAfter++;
                return Thread.CurrentThread.Name == "test" ? ILoopBody.Never : throw new InvalidOperationException("bug");
            })
        );
        RunHereUntil(loop, () => reported.Count > 0);
        loop.RunInline();
        loop.Wake();
        loop.Stop();
        Assert.Equal(["test"], reported);
        Assert.Equal(0, turnsAfter);
    }

    [Fact]
    public async Task StopWaitsForAnInlineRun()
    {
        using var inside = new ManualResetEventSlim();
        using var leave = new ManualResetEventSlim();
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start(
            "test",
            new Body(() =>
            {
                if (Thread.CurrentThread.Name == "test")
                    return ILoopBody.Never;
                inside.Set();
                leave.Wait(WaitTimeout);
                return ILoopBody.Never;
            })
        );
        Task caller = Task.Factory.StartNew(
            () => RunHereUntil(loop, () => inside.IsSet),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        Assert.True(inside.Wait(WaitTimeout));
        Task stopping = Task.Run(loop.Stop);
        await Task.Delay(100);
        Assert.False(stopping.IsCompleted);
        leave.Set();
        await Task.WhenAll(caller, stopping).WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task WakeByWakesALoopOnlyIfItWouldRunTooLate()
    {
        var clock = new SystemClock();
        long inAMinute = clock.MonotonicMicroseconds + 60_000_000;
        using var turns = new SemaphoreSlim(0);
        ILoopHandle loop = new ThreadLoopHost(clock, (_, _) => { }).Start(
            "test",
            new Body(() =>
            {
                turns.Release();
                return inAMinute;
            })
        );
        Assert.True(await turns.WaitAsync(WaitTimeout));

        // A call that races with the end of an iteration wakes the loop anyway, so repeat until the loop stays asleep.
        using var timeout = new CancellationTokenSource(WaitTimeout);
        do loop.WakeBy(inAMinute);
        while (await turns.WaitAsync(100, timeout.Token));

        loop.WakeBy(inAMinute - 1);
        Assert.True(await turns.WaitAsync(WaitTimeout));
        loop.Stop();
    }

    /// <summary>
    /// Calls <c>RunInline</c> until the condition holds. A call made while the loop's own thread is running an iteration only
    /// wakes that thread.
    /// </summary>
    private static void RunHereUntil(ILoopHandle loop, Func<bool> condition) =>
        Assert.True(
            SpinWait.SpinUntil(
                () =>
                {
                    Thread.Sleep(10);
                    loop.RunInline();
                    return condition();
                },
                WaitTimeout
            )
        );

    /// <summary>Reads the loop thread's nice value from field 19 of its stat file; see proc(5).</summary>
    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 0)]
    public async Task ALowPriorityLoopHasAHigherNiceValue(bool lowPriority, int niceIncrement)
    {
        var seen = new TaskCompletionSource<string>();
        var body = new Body(() =>
        {
            seen.TrySetResult(File.ReadAllText("/proc/thread-self/stat"));
            return ILoopBody.Never;
        });
        ILoopHandle loop = new ThreadLoopHost(new SystemClock(), (_, _) => { }).Start("test", body, lowPriority);
        string stat = await seen.Task.WaitAsync(WaitTimeout);
        loop.Stop();
        Assert.Equal(Math.Min(Nice(File.ReadAllText("/proc/self/stat")) + niceIncrement, 19), Nice(stat));

        static int Nice(string stat) => int.Parse(stat[stat.LastIndexOf(')')..].Split(' ')[17], CultureInfo.InvariantCulture);
    }

    private sealed class Body(Func<long> run) : ILoopBody
    {
        public long RunOnce() => run();
    }
}
