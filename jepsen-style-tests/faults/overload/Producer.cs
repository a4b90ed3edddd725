using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;

namespace RaftQueue.Overload;

/// <summary>
/// A client library with default settings, in a program of the conformance suite. Every call has an idempotency key, and
/// therefore needs its own request.
/// </summary>
internal sealed class Producer : IDisposable
{
    public static readonly string[] Languages = [".NET", "Python", "TypeScript"];

    private const string Programs = "tests/integration/conformance";
    private const string DefaultRetryMs = "5000";

    private readonly ConcurrentDictionary<string, (Attempt Attempt, TaskCompletionSource Ended)> _calls = [];
    private readonly Process _process;
    private readonly TextWriter _input;

    public Producer(Trial trial, string language)
    {
        Attempts = trial.NewLedger();
        string[] command = language switch
        {
            ".NET" => [$"{Programs}/dotnet/bin/Release/net11.0/RaftQueue.Conformance"],
            "Python" => ["/usr/bin/python3", $"{Programs}/python/program.py", "asyncio"],
            _ => ["node", $"{trial.Scratch}/typescript/program.mjs"],
        };
        var start = new ProcessStartInfo(command[0], [.. command[1..], "produce", DefaultRetryMs])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
            Environment = { ["RAFTQUEUE_SERVER"] = string.Join(',', trial.Nodes.Select(node => node.Endpoints.Http)) },
        };
        _process = Process.Start(start)!;
        _input = TextWriter.Synchronized(_process.StandardInput);
        _process.OutputDataReceived += (_, line) => Record(JsonNode.Parse(line.Data ?? "{}")!);
        _process.BeginOutputReadLine();
    }

    public ConcurrentQueue<Attempt> Attempts { get; }

    /// <summary>Starts concurrent calls. The task completes when all have ended.</summary>
    public Task EnqueueAsync(int count = 1)
    {
        var (calls, ends) = (new List<string>(), new List<Task>());
        for (int i = 0; i < count; i++)
        {
            var (attempt, ended) = (new Attempt(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            string name = attempt.Name;
            _calls[name] = (attempt, ended);
            Attempts.Enqueue(attempt);
            ends.Add(ended.Task);
            calls.Add($$"""{"name":"{{name}}","payload":"{{name}}","idempotencyKey":"{{name}}","queue":"{{Workload.Queue}}"}""");
        }

        _input.WriteLine($"[{string.Join(',', calls)}]");
        return Task.WhenAll(ends);
    }

    public void Enqueue(int count) => EnqueueAsync(count).WaitAsync(TimeSpan.FromMinutes(1)).GetAwaiter().GetResult();

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _input.Dispose();
    }

    private void Record(JsonNode message)
    {
        if ((string?)message["event"] != "result")
            return;
        (Attempt attempt, TaskCompletionSource ended) = _calls[$"{message["name"]}"];
        attempt.End(
            $"{message["outcome"]}" switch
            {
                "enqueued" => Outcome.Confirmed,
                "failed" => Outcome.Rejected,
                _ => Outcome.Unknown,
            }
        );
        ended.SetResult();
    }
}
