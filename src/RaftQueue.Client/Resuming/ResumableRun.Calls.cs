using System.Text.Json.Serialization.Metadata;
using System.Transactions;

namespace RaftQueue.Client;

internal sealed partial class ResumableRun
{
    // The limits for a loop that catches every exception and calls again: without a delay, and with one.
    private const int MaxLateCalls = 10_000;
    private const int MaxSlowLateCalls = 20;
    private const int MaxLateMs = 30_000;

    private int _lateCalls;
    private long _firstLateCallAt;

    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, Task<T>> body,
        JsonTypeInfo<T>? type,
        StepOptions? options = null
    ) => CallAsync(() => new StepCall<T>(this, name, options ?? StepOptions.Default, type).RunAsync(body));

    /// <summary>Starts a step, wait or sleep. The task never completes if the caller keeps ignoring the end of the run.</summary>
    public Task<T> CallAsync<T>(Func<Task<T>> start) =>
        TryAbandonCaller() ? new TaskCompletionSource<T>().Task : Scope.Gate.CallAsync(start);

    public void RequireCluster()
    {
        if (!HasCluster)
            throw Reject("Waits and external jobs need a job store. Test this handler with AddTestQueue.");
    }

    public void RequireNoTransaction(string key)
    {
        if (IsInTransaction())
        {
            throw Reject(
                $"The {Keys.Describe(key)} is used while Transaction.Current is open, so a rollback could undo work that is "
                    + "stored as finished. Begin and dispose the TransactionScope inside one step, or before calling Advance."
            );
        }
    }

    /// <summary>Stores the changes that must be durable before a step's body runs.</summary>
    public async Task StoreBranchAsync()
    {
        if (_running.State?.IsConfirmed(Volatile.Read(ref _branchSequence)) != false)
            return;
        await StoreAsync().ConfigureAwait(false);
        ThrowIfStopping();
    }

    public async Task StoreAsync()
    {
        try
        {
            await _owner.StoreStateAsync().ConfigureAwait(false);
        }
        catch (Exception) when (_running.State?.Rejection is { } rejection)
        {
            throw OnStateRejected(rejection);
        }
        catch (OperationCanceledException)
        {
            ThrowIfAborted();
            throw;
        }
    }

    private static bool IsInTransaction()
    {
        try
        {
            return Transaction.Current is not null;
        }
        catch (InvalidOperationException)
        {
            // The scope is complete, but commits only when it is disposed.
            return true;
        }
    }

    private bool TryAbandonCaller()
    {
        lock (Lock)
        {
            if (_outcome is null && !IsCallerClosed && !HandlerToken.IsCancellationRequested)
                return false;
            if (++_lateCalls == 1)
                _firstLateCallAt = Environment.TickCount64;
            if (_lateCalls < (Environment.TickCount64 - _firstLateCallAt < MaxLateMs ? MaxLateCalls : MaxSlowLateCalls))
                return false;
            for (RunScope? scope = Scope; scope is not null; scope = scope.Parent)
                scope.Ended.TrySetResult();
        }

        if (!_hasReturned)
            _running.Abandoned.TrySetResult(_outcome ?? JobOutcome.Failed("cancelled"));
        return true;
    }

    /// <summary>Releases the job, so that a handler that catches the cancellation cannot succeed without the rest.</summary>
    private void ThrowIfAborted()
    {
        if (HandlerToken.IsCancellationRequested)
            ThrowIfStopping();
    }
}
