using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftQueue.Server.Tests.OpenApi.Reference;
using Xunit.Abstractions;

namespace RaftQueue.Server.Tests.Fuzzing;

/// <summary>
/// Starts from the examples of the OpenAPI document, with real ids and lease tokens, and tries every value of
/// <see cref="Mutations"/> in every parameter and field that the document describes. Nothing is random.
/// </summary>
[Trait("Category", "Long")]
public sealed partial class OpenApiFuzzTests(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private const string Token = "the-admin-token-of-the-fuzzer-0123456789";
    private static readonly string[] CommonHeaders = ["Accept", "Origin", "Cookie", "traceparent"];

    private readonly TestNode _node = new(new() { ["RaftQueue:AdminToken"] = Token, ["RaftQueue:Shards"] = "2" });
    private readonly HttpClient _http = new(new SocketsHttpHandler { RequestHeaderEncodingSelector = (_, _) => Encoding.UTF8 });
    private readonly List<string> _failures = [];

    public static TheoryData<string> Topics => [.. ApiDocument.Root.Items("tags").Select(tag => tag.Text("name")!)];

    public async Task InitializeAsync()
    {
        await _node.InitializeAsync();
        _http.BaseAddress = _node.Host.Address;
        _http.DefaultRequestHeaders.Authorization = new("Bearer", Token);
    }

    public Task DisposeAsync() => _node.DisposeAsync();

    public void Dispose() => _http.Dispose();

    [Theory]
    [MemberData(nameof(Topics))]
    public async Task NoInputCausesAServerError(string topic)
    {
        foreach (Operation operation in ApiDocument.Operations.Where(operation => operation.Topic == topic))
        {
            await FuzzAsync(operation);

            // An accepted value must not break the responses that contain it.
            foreach (
                string list in (string[])["jobs?order=newest&limit=1000", "queues", "schedules", "limits", "tokens", "audit"]
            )
                Assert.Equal(200, (await _http.GetReplyAsync($"/v1/{list}")).Status);
        }

        Assert.True(_failures.Count == 0, $"{_failures.Count} requests failed:\n{string.Join('\n', _failures.Take(30))}");
        Assert.True(IsAccepted(await SendAsync(ExampleOf("ack"), await LeaseAsync())));
    }

    private static bool IsAccepted((int Status, string Body) response) =>
        response.Status < 300 && !RejectedItem().IsMatch(response.Body);

    private static Call ExampleOf(string id) => Call.Of(ApiDocument.Operations.Single(each => each.Id == id).Examples.First());

    private static IEnumerable<Call> MutationsOf(Operation operation)
    {
        Call valid = ExampleOf(operation.Id);
        IEnumerable<Call> parameters =
            from name in operation.Parameters.Select(parameter => parameter.Text("name")!).Union(CommonHeaders)
            where operation.Id is "lease" or "enqueue" || !CommonHeaders.Contains(name)
            from text in Mutations.Texts
            select valid with
            {
                Parameters = new(valid.Parameters, StringComparer.Ordinal) { [name] = text },
            };
        if (operation.Body is null)
            return parameters;

        // Some fields are valid only with others, so an example that already has the field is preferred.
        IEnumerable<Template> templates =
            from body in operation.Examples.Select(Mutations.BodyOf)
            from template in Mutations.Of(operation.Body["schema"]!, body)
            orderby body?[$"{template.Pointer}/".Split('/')[1]] is null
            select template;
        return parameters.Concat(
            from template in templates.DistinctBy(template => template.Pointer, StringComparer.Ordinal)
            from value in Mutations.Values.Append($"\"{new string('0', 26)}\"")
            select valid with
            {
                Body = template.With(value),
                Pointer = template.Pointer,
            }
        );
    }

    private async Task FuzzAsync(Operation operation)
    {
        string identifier = await PrepareAsync(operation);
        (int Status, string Body) response = await SendAsync(ExampleOf(operation.Id), identifier);
        Assert.True(IsAccepted(response), $"The example of {operation.Id} was rejected: {response}");
        (int sent, int accepted) = (0, 0);
        foreach (Call call in MutationsOf(operation))
        {
            if (IsAccepted(response) && operation.Method != "GET")
                identifier = await PrepareAsync(operation);
            response = await SendAsync(call, identifier);
            (sent, accepted) = (sent + 1, accepted + (IsAccepted(response) ? 1 : 0));
            string failure = $"{operation.Id} {string.Join(' ', call.Parameters)} {call.Body}: {response}";
            if (response.Status >= 500)
                _failures.Insert(0, failure);
            else if (response.Status != 200 && HandlerValue().IsMatch(call.Pointer))
                _failures.Add($"One item failed the whole request: {failure}");
        }

        output.WriteLine($"{operation.Id}: {sent} requests, {accepted} accepted");
    }

    /// <summary>Creates what the operation acts on, and returns the id or lease token that replaces the documented one.</summary>
    private async Task<string> PrepareAsync(Operation operation)
    {
        Operation? put = ApiDocument.Operations.FirstOrDefault(each =>
            each.Method == "PUT" && operation.Path.StartsWith(each.Path, StringComparison.Ordinal)
        );
        if (put is not null && operation.Id != "enqueue")
            await SendAsync(ExampleOf(put.Id) with { Parameters = ExampleOf(operation.Id).Parameters }, "");
        string? opposite = operation.Id switch
        {
            "createToken" => "deleteToken",
            "deleteToken" => "createToken",
            "addMember" => "removeMember",
            "removeMember" => "addMember",
            _ => null,
        };
        if (opposite is not null)
            await SendAsync(ExampleOf(opposite), "");
        return operation switch
        {
            { Topic: "leases" } => await LeaseAsync(),
            { Id: "getOperation" } => JsonNode.Parse((await SendAsync(ExampleOf("changeJobs"), "")).Body)!.Text("operation")!,
            { Id: "completeJob" } => await EnqueueAsync("""{"external":true}"""),
            { Id: "sendMessageByUniqueKey" } => await EnqueueAsync(
                """{"unique":{"key":"customer-7"}}""",
                ExampleOf(operation.Id).Parameters["queue"]
            ),
            { Id: "retryJob" } => await EnqueueAsync("""{"state":"dead"}"""),
            _ => await EnqueueAsync("{}"),
        };
    }

    private async Task<string> EnqueueAsync(string job, string queue = "pages") =>
        (await _http.PostAsync($"/v1/queues/{queue}/jobs", job)).Json.Text("id")!;

    private async Task<string> LeaseAsync()
    {
        await _http.PostAsync("/v1/queues/leased/jobs", "{}");
        Reply leased = await _http.PostAsync("/v1/leases", """{"queues":["leased"],"leaseMs":3600000}""");
        return leased.Json["jobs"]![0]!["lease"]!.Text("token")!;
    }

    private async Task<(int Status, string Body)> SendAsync(Call call, string identifier)
    {
        using var request = new HttpRequestMessage { Method = new HttpMethod(call.Operation.Method) };
        string url = $"{call.Operation.Path}?";
        foreach ((string name, string value) in call.Parameters)
        {
            string? location = call.Operation.Parameters.FirstOrDefault(each => each.Text("name") == name)?.Text("in");
            if (location == "path")
                url = url.Replace($"{{{name}}}", value, StringComparison.Ordinal);
            else if (location == "query")
                url += $"{name}={value}&";
            else
                request.Headers.TryAddWithoutValidation(name, Uri.UnescapeDataString(value));
        }

        request.RequestUri = new Uri(Resolve(url.TrimEnd('?', '&')), UriKind.Relative);
        if (call.Body is not null)
            request.Content = new StringContent(Resolve(call.Body), Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        bool isStream = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
        return ((int)response.StatusCode, isStream ? "" : await response.Content.ReadAsStringAsync());

        string Resolve(string text) =>
            Example
                .Identifier()
                .Replace(LongWait().Replace(text, "${name}0"), id => id.Length > 26 ? identifier : identifier.Split('.')[0]);
    }

    [GeneratedRegex("""(?<name>waitMs(?:=|":))\d{5}\b""", RegexOptions.NonBacktracking)]
    private static partial Regex LongWait();

    [GeneratedRegex("\"status\":\"(?:invalid|lease_lost)\"", RegexOptions.NonBacktracking)]
    private static partial Regex RejectedItem();

    /// <summary>Matches the parts of an item that a handler supplies, and whose type a client library cannot ensure.</summary>
    [GeneratedRegex(@"/(?:acks|nacks|extends|releases|reschedules)/0/(?:result|then/0/)", RegexOptions.NonBacktracking)]
    private static partial Regex HandlerValue();

    private sealed record Call(Operation Operation, Dictionary<string, string> Parameters, string? Body, string Pointer = "")
    {
        public static Call Of(Example example) =>
            new(
                example.Operation,
                example
                    .Call.Members("parameters")
                    .ToDictionary(each => each.Name, each => $"{each.Value}", StringComparer.Ordinal),
                Mutations.BodyOf(example)?.ToJsonString()
            );
    }
}
