using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>Makes calls through the application's producer, and records how long each took. This type is thread-safe.</summary>
/// <remarks>
/// A call that fails throws an <see cref="IOException"/>, because the client retries for longer than any outage.
/// </remarks>
internal sealed class ProducerProcess : IDisposable
{
    public static readonly TimeSpan RetryDuration = TimeSpan.FromMinutes(2);

    private static readonly JsonSerializerOptions Json = new(JsonSerializerOptions.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    private readonly ConcurrentDictionary<int, TaskCompletionSource<Response>> _pending = new();
    private readonly Process _process;
    private readonly Thread _reader;
    private readonly CallerLog _log;
    private readonly CancellationToken _cancellationToken;
    private int _calls;

    /// <param name="start">Starts the application with the given shell redirections and arguments.</param>
    /// <param name="cancellationToken">Abandons all calls.</param>
    /// <exception cref="IOException">The producer did not start.</exception>
    public ProducerProcess(
        Func<string, string[], Process> start,
        string logFile,
        CallerLog log,
        CancellationToken cancellationToken
    )
    {
        (_log, _cancellationToken) = (log, cancellationToken);
        _process = start($"2>>'{logFile}'", ["produce", $"{RetryDuration.TotalMilliseconds}"]);
        if (_process.StandardOutput.ReadLine() != "ready")
            throw new IOException($"The producer did not start; see {logFile}.");
        _reader = new Thread(ReadResponses) { Name = "producer", IsBackground = true };
        _reader.Start();
    }

    /// <summary>Completes when the calls that are now in flight have ended.</summary>
    public Task CallsInFlight => Task.WhenAll(_pending.Values.Select(pending => pending.Task));

    /// <summary>Returns the ids of the jobs.</summary>
    public async Task<string[]> EnqueueAsync(
        string queue,
        string type,
        Script[] payloads,
        string? group,
        int delayMs,
        string? replaces
    ) =>
        (
            await CallAsync<string[]>(
                "enqueue",
                new
                {
                    queue,
                    type,
                    payloads,
                    group,
                    delayMs,
                    replaces,
                },
                payloads.Length
            )
        )!;

    public Task SendAsync(string id, int payload) =>
        CallAsync<string>(
            "send",
            new
            {
                id,
                payload,
                key = $"payment-{payload}",
            }
        );

    /// <summary>Returns null if the job does not exist.</summary>
    public Task<JobView?> GetAsync(string id) => CallAsync<JobView>("get", id);

    public void Dispose()
    {
        _process.Kill();
        _reader.Join();
        _process.Dispose();
    }

    private async Task<T?> CallAsync<T>(string operation, object arguments, int jobs = 0)
    {
        int number = Interlocked.Increment(ref _calls);
        var pending = new TaskCompletionSource<Response>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pending[number] = pending;
        string line = JsonSerializer.Serialize(
            new Dictionary<string, object> { ["number"] = number, [operation] = arguments },
            Json
        );
        double sent = Clock.Now;
        lock (_process)
            _process.StandardInput.WriteLine(line);
        Response response = await pending.Task.WaitAsync(_cancellationToken);
        if (response.Error is not null)
            throw new IOException($"A call of '{operation}' failed: {response.Error}");
        _log.Calls.Enqueue(new Call(operation, sent, Clock.Now, jobs));
        return response.Result is { } result ? result.Deserialize<T>(Json) : default;
    }

    private void ReadResponses()
    {
        while (_process.StandardOutput.ReadLine() is { } line)
        {
            Response response = JsonSerializer.Deserialize<Response>(line, Json)!;
            if (_pending.TryRemove(response.Number, out TaskCompletionSource<Response>? pending))
                pending.SetResult(response);
        }

        foreach ((int number, TaskCompletionSource<Response> pending) in _pending)
            pending.SetResult(new Response(number, Result: null, "The producer has exited."));
    }

    private sealed record Response(int Number, JsonElement? Result, string? Error);
}
