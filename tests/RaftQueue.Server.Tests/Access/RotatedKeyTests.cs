namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests the stored responses of a token that was rotated to other queues.</summary>
public sealed class RotatedKeyTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    [Theory]
    [InlineData("PATCH /v1/jobs/$job", """{"priority":1}""")]
    [InlineData("POST /v1/jobs/$job/retry", null)]
    [InlineData("POST /v1/jobs/$job/complete", """{"result":1}""")]
    [InlineData("POST /v1/schedules/$schedule/pause", null)]
    [InlineData("POST /v1/schedules/$schedule/resume", null)]
    public async Task AStoredResponseIsReturnedOnlyForTheCurrentQueues(string template, string? body)
    {
        (ApiClient admin, string queue, string name) = (cluster.Admin, cluster.NewQueue(), cluster.NewQueue());
        string job =
            $"{(await admin.OkAsync($"POST /v1/queues/{queue}/jobs", """{"external":true,"payload":"private"}"""))["id"]}";
        if (template.EndsWith("retry", StringComparison.Ordinal))
            await admin.OkAsync($"DELETE /v1/jobs/{job}");
        await admin.OkAsync(
            $"PUT /v1/schedules/{name}",
            $$"""{"job":{"payload":"private"},"everyMs":86400000,"queue":"{{queue}}"}"""
        );
        string request = template
            .Replace("$job", job, StringComparison.Ordinal)
            .Replace("$schedule", name, StringComparison.Ordinal);

        Reply first = await SendWithNewSecretAsync(queue);
        Assert.Contains("private", first.Text, StringComparison.Ordinal);
        Assert.Equal("forbidden", (await SendWithNewSecretAsync("other")).Code);
        Reply repeated = await SendWithNewSecretAsync("q-*");
        Assert.Equal((200, "true"), (repeated.Status, repeated.Header("Idempotency-Replayed")));

        async Task<Reply> SendWithNewSecretAsync(string queues)
        {
            string token = $$"""{"name":"{{name}}","roles":["operate"],"payloads":true,"queues":["{{name}}","{{queues}}"]}""";
            ApiClient client = admin.As((string?)(await admin.OkAsync("POST /v1/tokens", token))["token"]);
            await admin.SendAsync($"DELETE /v1/tokens/{name}?older=true");
            return await client.SendAsync(request, body, ("Idempotency-Key", "k"));
        }
    }
}
