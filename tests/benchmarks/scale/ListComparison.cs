using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Measures the CPU time that one node needs to list, find and cancel a few jobs among many. It compares this build with itself
/// at a tenth of the size, and with an earlier one, whose pages begin with the newest job.
/// </summary>
internal sealed class ListComparison(ScaleOptions options, string earlier)
{
    private const int Batch = 1_000;
    private const int SmallQueueJobs = 9_000;
    private const int KeyUses = 100;
    private static readonly string[] States = ["ready", "scheduled", "leased", "succeeded", "dead"];

    public void Run(Verdict verdict)
    {
        using var before = new Subject(options, earlier, "earlier", options.Jobs, "newest");
        using var few = new Subject(options, options.Program, "few", options.FewJobs, "state");
        using var many = new Subject(options, options.Program, "many", options.Jobs, "state");
        Console.WriteLine($"{"CPU ms per call", -34} {"earlier", 9} {"few jobs", 9} {"now", 9}  against few, earlier");
        foreach ((string row, Action<Subject> call, bool isTarget) in Rows())
        {
            double[] ms = ListingNode.MedianCpuMs([before, few, many], call);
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

    private sealed class Subject : ListingNode
    {
        public Subject(ScaleOptions options, string program, string name, long jobs, string order)
            : base(options, program, name)
        {
            Order = order;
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

        public void List(string query, int limit) => List("jobs", query, limit);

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
    }
}
