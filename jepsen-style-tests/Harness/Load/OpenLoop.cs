namespace RaftQueue.Harness;

/// <summary>Starts numbered calls at a fixed rate, whether or not the earlier ones have ended.</summary>
internal sealed class OpenLoop : IDisposable
{
    private readonly Task _calls;
    private volatile bool _isStopping;

    public OpenLoop(double perSecond, Func<int, Task> call) =>
        _calls = Task.Run(async () =>
        {
            var calls = new List<Task>();
            for (double start = Clock.Now; !_isStopping; )
            {
                if (calls.Count <= (Clock.Now - start) * perSecond)
                    calls.Add(call(calls.Count));
                else
                    await Task.Delay(10);
            }

            await Task.WhenAll(calls);
        });

    /// <summary>Starts no more calls, and waits for those in progress.</summary>
    public void Dispose()
    {
        _isStopping = true;
        _calls.GetAwaiter().GetResult();
    }
}
