using System.Diagnostics;
using System.Text;
using System.Text.Json;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Measures the CPU time that one node needs to list, find and cancel a few jobs among many. It compares this build with itself
/// at a tenth of the size, and with an earlier one, whose pages begin with the newest job.
/// </summary>
internal sealed class ListComparison(ScaleOptions options, string earlier)
{
    private const int Rounds = 5;
    private const int Batch = 1_000;
    private const int SmallQueueJobs = 9_000;
    private const int KeyUses = 100;
    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(0.3);
    private static readonly string[] States = ["ready", "scheduled", "leased", "succeeded", "dead"];

    public void Run(Verdict verdict)
    {
        using var before = new Subject(options, earlier, "earlier", options.Jobs, "newest");
        using var few = new Subject(options, options.Program, "few", options.FewJobs, "state");
        using var many = new Subject(options, options.Program, "many", options.Jobs, "state");
        Console.WriteLine($"{"CPU ms per call", -34} {"earlier", 9} {"few jobs", 9} {"now", 9}  against few, earlier");
        foreach ((string row, Action<Subject> call, bool isTarget) in Rows())
        {
            Subject[] subjects = [before, few, many];
            double[][] rounds = [.. Enumerable.Range(0, Rounds).Select(_ => subjects.Select(each => each.CpuMs(call)).ToArray())];
            double[] ms = [.. subjects.Select((_, i) => rounds.Select(round => round[i]).Order().ElementAt(Rounds / 2))];
            Console.WriteLine(
                $"{row, -34} {ms[0], 9:0.00} {ms[1], 9:0.00} {ms[2], 9:0.00}  {ms[2] / ms[1]:0.00}, {ms[2] / ms[0]:0.000}"
            );
            if (isTarget)
                verdict.Check($"{row}: at most 1.5 and 0.03 times", ms[2] / ms[1] <= 1.5 && ms[2] / ms[0] <= 0.03);
        }
    }

    private static IEnumerable<(string Row, Action<Subject> Call, bool IsTarget)> Rows()
    {
        foreach (string state in States)
        {
            yield return ($"{state}, large queue", node => node.List($"queue=large&state={state}&order={node.Order}", 50), true);
            yield return (
                $"{state}, queue of 9,000",
                node => node.List($"queue={state}&state={state}&order={node.Order}", 50),
                true
            );
        }

        yield return ("a key's newest job", node => node.List("queue=large&uniqueKey=k&order=newest", 1), true);
        yield return ("cancel a key's holder", node => node.Cancel("""{"unique":{"key":"k"}}""", 1, "\"uniqueKey\":\"k\""), true);
        yield return (
            "cancel a group's due jobs",
            node => node.Cancel("""{"group":"g"}""", 10, "\"group\":\"g\",\"state\":[\"ready\",\"blocked\"]"),
            true
        );
        yield return ("newest of a queue of 9,000", node => node.List("queue=ready&order=newest", 50), false);
        yield return ("newest of the large queue", node => node.List("queue=large&order=newest", 50), false);
    }

    private sealed class Subject : IDisposable
    {
        private static int s_started;

        private readonly ProcessNode _node;
        private readonly HttpSocket _socket;

        public Subject(ScaleOptions options, string program, string name, long jobs, string order)
        {
            Order = order;
            int port = options.Port + s_started++;
            string directory = Directory.CreateDirectory(Path.Combine(options.Directory, "lists", name)).FullName;
            _node = new ProcessNode(program, directory, 1, [new NodeEndpoints("127.0.0.1", port, port + 1000)], "");
            Cluster.Start(_node);
            _socket = new HttpSocket(_node.Address, TimeSpan.FromMinutes(1));
            for (int i = 0; i < KeyUses; i++)
                Add("large", "succeeded", 1, """ "unique":{"key":"k"} """);
            // Ready jobs come last, because the other states are reached by leasing.
            foreach (string state in States.Reverse())
            {
                for (int i = 0; i < SmallQueueJobs; i += Batch)
                    Add(state, state, Batch);
                for (long i = SmallQueueJobs; i < jobs / States.Length; i += Batch)
                    Add("large", state, Batch);
            }

            Call("POST", "/v1/cluster/checkpoint", "");
        }

        public string Order { get; }

        public void Dispose()
        {
            _socket.Dispose();
            _node.Dispose();
        }

        public double CpuMs(Action<Subject> call)
        {
            using var process = Process.GetProcessById(_node.ProcessId);
            TimeSpan start = process.TotalProcessorTime;
            for (int calls = 1; ; calls++)
            {
                call(this);
                process.Refresh();
                if (process.TotalProcessorTime - start >= Sample)
                    return (process.TotalProcessorTime - start).TotalMilliseconds / calls;
            }
        }

        public void List(string query, int limit)
        {
            if (Call("GET", $"/v1/jobs?{query}&limit={limit}", "").GetProperty("jobs").GetArrayLength() != limit)
                throw new IOException($"The page of {query} is not full.");
        }

        /// <summary>Enqueues jobs and cancels them by a filter.</summary>
        public void Cancel(string job, int jobs, string filter)
        {
            Enqueue("large", job.Insert(1, "\"payload\":1,"), jobs);
            JsonElement operation = Call(
                "POST",
                "/v1/jobs/bulk",
                $$"""{"action":"cancel","filter":{"queue":"large",{{filter}} } }"""
            );
            string path = $"/v1/operations/{operation.GetProperty("operation")}";
            while ((operation = Call("GET", path, "")).GetProperty("state").GetString() != "done")
                Thread.Sleep(20);
            if (operation.GetProperty("changed").GetInt32() != jobs)
                throw new IOException($"The cancel of {filter} reported {operation}.");
        }

        private void Add(string queue, string state, int jobs, string? more = null)
        {
            more ??= $"\"delayMs\":{(state == "scheduled" ? 86_400_000 : 0)}";
            Enqueue(queue, $$"""{"payload":"{{new string('x', 100)}}",{{more}} }""", jobs);
            if (state is "ready" or "scheduled")
                return;
            JsonElement leased = Call(
                "POST",
                "/v1/leases",
                $$"""{"queues":["{{queue}}"],"maxJobs":{{jobs}},"leaseMs":3600000}"""
            );
            if (state == "leased")
                return;
            (string verb, string fields) = state == "dead" ? ("nack", ",\"dead\":true,\"error\":\"failed\"") : ("ack", "");
            IEnumerable<string> items = leased
                .GetProperty("jobs")
                .EnumerateArray()
                .Select(job => $$"""{"token":"{{job.GetProperty("lease").GetProperty("token")}}"{{fields}} }""");
            Call("POST", $"/v1/leases/{verb}", $$"""{"{{verb}}s":[{{string.Join(',', items)}}]}""");
        }

        private void Enqueue(string queue, string job, int jobs) =>
            Call("POST", $"/v1/queues/{queue}/jobs", $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat(job, jobs))}}]}""");

        private JsonElement Call(string method, string path, string body)
        {
            int status = _socket.Exchange(
                HttpSocket.Request(_node.Address, method, path, token: null, Encoding.UTF8.GetBytes(body))
            );
            return status < 300
                ? JsonElement.Parse(_socket.Body.Length == 0 ? "{}"u8 : _socket.Body)
                : throw new IOException($"{method} {path} returned {status}: {Encoding.UTF8.GetString(_socket.Body)}");
        }
    }
}
