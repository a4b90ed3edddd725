using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>Runs the commands of the HTTP API reference in order, and compares the responses with the documented ones.</summary>
[Trait("Category", "Long")] // It needs bash and curl.
public sealed partial class ExampleTests : IAsyncLifetime, IDisposable
{
    private const string Token = "the-admin-token-of-the-examples";

    /// <summary>The fields that show whether a request had its effect, so their values must match too.</summary>
    private static readonly string[] Outcomes = ["status", "state", "code", "outcome"];

    private readonly TestNode _node = new(new() { ["RaftQueue:AdminToken"] = Token });
    private readonly Scratch _scratch = new();

    /// <summary>The real value of each documented ID and lease token.</summary>
    private readonly Dictionary<string, string> _identifiers = new(StringComparer.Ordinal);

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task EveryExampleReturnsTheDocumentedResponse()
    {
        _node.Http.DefaultRequestHeaders.Authorization = new("Bearer", Token);
        foreach (IGrouping<string, Operation> topic in ApiDocument.Operations.GroupBy(operation => operation.Topic))
        {
            string page = await File.ReadAllTextAsync(Path.Combine(ApiDocument.Docs, "http-api", $"{topic.Key}.md"));
            string[] commands = [.. page.Split("```sh\n").Skip(1).Select(rest => rest.Split("\n```")[0])];
            Example[] examples = [.. topic.SelectMany(operation => operation.Examples)];
            Assert.True(commands.Length == examples.Length, $"{topic.Key}.md differs from v1.json. Run `make docs`.");
            foreach ((Example example, string command) in examples.Zip(commands))
                await CheckAsync(example, command);
        }
    }

    private async Task CheckAsync(Example example, string command)
    {
        if (example.Response is JsonObject documented)
        {
            var method = new HttpMethod(example.Operation.Method);
            byte[] json = Encoding.UTF8.GetBytes(documented.ToJsonString());
            Assert.Empty(OpenApiContract.CheckResponse(method, example.Operation.Path, example.Status, example.MediaType, json));
        }

        // A read is repeated, because it can describe the result of background work.
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (true)
        {
            (string headers, string body) = await RunAsync(example, command);
            string[] differences = [.. Differences(example, headers, body)];
            if (differences.Length == 0)
                return;
            Assert.False(
                example.Operation.Method != "GET" || patience.IsCancellationRequested,
                $"The example '{example.Name}' of {example.Operation.Id} in v1.json is wrong.\n"
                    + $"{string.Join('\n', differences)}\n\n{command}\n\n{headers}{body}"
            );
        }
    }

    private async Task<(string Headers, string Body)> RunAsync(Example example, string command)
    {
        command = Example.Identifier().Replace(command, match => _identifiers[match.Value]);
        command = command.Replace(
            Example.BaseUrl,
            _node.Host.Address.GetLeftPart(UriPartial.Authority),
            StringComparison.Ordinal
        );
        var start = new ProcessStartInfo(
            "bash",
            ["-c", $"curl() {{ exec curl -qsS --noproxy '*' -m 90 -D - \"$@\" 2>&1; }}; {command}"]
        )
        {
            WorkingDirectory = _scratch.Directory,
            UseShellExecute = false,
            RedirectStandardOutput = true,
            Environment = { ["RAFTQUEUE_TOKEN"] = Token },
        };
        Task worker = example.Operation.Id == "listWaitingWorkers" ? await StartWaitingWorkerAsync() : Task.CompletedTask;
        using Process curl = Process.Start(start)!;
        string headers = await ReadThroughAsync(curl, line => line == "");
        string body;
        if (example.IsStream)
        {
            await PostAsync("/v1/queues/mail/jobs", "{}");
            body = await ReadThroughAsync(curl, line => line.StartsWith("data:", StringComparison.Ordinal));
            curl.Kill();
        }
        else
        {
            body = await curl.StandardOutput.ReadToEndAsync();
        }

        await curl.WaitForExitAsync();
        Assert.True(example.IsStream || curl.ExitCode == 0, $"{command}\n{headers}{body}");
        if (!worker.IsCompleted)
            await PostAsync("/v1/queues/thumbnails/jobs", "{}");
        await worker;
        return (headers, body);
    }

    /// <summary>Returns a lease request that is waiting for a job.</summary>
    private async Task<Task> StartWaitingWorkerAsync()
    {
        Task lease = PostAsync("/v1/leases", """{"queues":["thumbnails"],"worker":"resizer-1","waitMs":50000}""");
        await _node.Http.GetContainingAsync("/v1/leases/waiting", "resizer-1");
        return lease;
    }

    private async Task PostAsync(string path, string json) =>
        (await _node.Http.PostAsync(path, json)).Message.EnsureSuccessStatusCode();

    private static async Task<string> ReadThroughAsync(Process process, Func<string, bool> isLast)
    {
        var text = new StringBuilder();
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            text.Append(line).Append('\n');
            if (isLast(line))
                break;
        }

        return text.ToString();
    }

    private IEnumerable<string> Differences(Example example, string headers, string body)
    {
        if (!headers.StartsWith($"HTTP/1.1 {example.Status} ", StringComparison.Ordinal))
            return [$"The documented status is {example.Status}."];
        if (example.MediaType is { } type && !headers.Contains($"Content-Type: {type}", StringComparison.Ordinal))
            return [$"The documented media type is {type}."];
        if (example.IsFile)
            return new DirectoryInfo(_scratch.Directory).GetFiles() is [{ Length: > 0 }] ? [] : ["No file was written."];
        return example.Response switch
        {
            null => body == "" ? [] : ["The example has no response body."],
            JsonValue text => Lines($"{text}")
                .Except(Lines(body), StringComparer.Ordinal)
                .Select(line => $"No line is like: {line}"),
            JsonNode json => Differences(json, JsonNode.Parse(body), "$", example.IsShortened),
        };

        static string[] Lines(string text) => Number().Replace(text, "0").Split('\n');
    }

    /// <summary>Compares fields and types, and records the real values of the documented IDs.</summary>
    private IEnumerable<string> Differences(JsonNode? documented, JsonNode? real, string path, bool isShortened)
    {
        switch (documented, real)
        {
            case (JsonObject fields, JsonObject realFields):
                return fields
                    .Concat(isShortened ? [] : realFields)
                    .Select(field => field.Key)
                    .Distinct(StringComparer.Ordinal)
                    .SelectMany(name =>
                        fields.ContainsKey(name) == realFields.ContainsKey(name)
                            ? Differences(fields[name], realFields[name], $"{path}.{name}", isShortened)
                            : [$"{path}.{name} is only in the {(fields.ContainsKey(name) ? "example" : "response")}."]
                    );
            case (JsonArray items, JsonArray realItems) when isShortened || items.Count == realItems.Count:
                return items.Zip(realItems).SelectMany(pair => Differences(pair.First, pair.Second, $"{path}[]", isShortened));
            case (JsonValue value, JsonValue realValue) when value.GetValueKind() == realValue.GetValueKind():
                if (Example.Identifier().Match($"{value}") is { Success: true } match && match.Value == $"{value}")
                    _identifiers.TryAdd($"{value}", $"{realValue}");
                if (!Outcomes.Contains(path.Split('.')[^1], StringComparer.Ordinal) || JsonNode.DeepEquals(value, realValue))
                    return [];
                break;
            case (null, null):
                return [];
        }

        return [$"{path} is {documented?.ToJsonString()} in the example, but {real?.ToJsonString()} in the response."];
    }

    /// <summary>Matches a number or an ID.</summary>
    [GeneratedRegex("[0-9][0-9a-z.]*", RegexOptions.NonBacktracking)]
    private static partial Regex Number();
}
