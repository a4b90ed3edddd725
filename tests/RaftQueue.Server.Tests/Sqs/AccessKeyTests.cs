using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Tests a node that has the <c>AdminToken</c> setting. SQS clients send the token as their access key id.</summary>
public sealed class AccessKeyTests : IAsyncLifetime
{
    private const string Token = "correct/horse.battery+staple==";

    private readonly TestNode _node = new(new Dictionary<string, string?> { ["RaftQueue:AdminToken"] = Token });

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task TheTokenIsTheAccessKeyId()
    {
        string[] invalid = ["", $"Bearer {Token}", SqsCalls.Signature, Signed(Token + "x"), Signed(Token[..^1])];
        foreach (string authorization in invalid)
        {
            Reply json = await SendAsync("/", authorization, "{}", ("X-Amz-Target", "AmazonSQS.ListQueues"));
            Assert.Equal(
                (403, "com.amazonaws.sqs#InvalidClientTokenId", "InvalidClientTokenId;Sender"),
                (json.Status, json.Json["__type"]!.GetValue<string>(), json.Header("x-amzn-query-error"))
            );
            Reply form = await SendAsync("/000000000000/q", authorization, "Action=ReceiveMessage");
            Assert.Equal((403, "InvalidClientTokenId"), (form.Status, form.Xml("Code")));
        }

        Assert.Equal(200, (await SendAsync("/", Signed(Token), "{}", ("X-Amz-Target", "AmazonSQS.ListQueues"))).Status);
        Assert.Equal(200, (await SendAsync("/000000000000/q", Signed(Token), "Action=ReceiveMessage")).Status);
    }

    [Theory]
    [InlineData("AWS4-HMAC-SHA256 Credential=a/b/20261222/none/sqs/aws4_request, SignedHeaders=host, Signature=0", "a/b")]
    [InlineData("AWS4-HMAC-SHA256 Credential=a/20261222/none/sqs/aws4_request,SignedHeaders=host,Signature=0", "a")]
    [InlineData("AWS4-ECDSA-P256-SHA256 Credential=a/20261222/sqs/aws4_request, SignedHeaders=host, Signature=0", "a")]
    [InlineData("AWS4-HMAC-SHA256 Credential=a", "")]
    [InlineData("Bearer a", "")]
    public void TheAccessKeyIdIsReadFromTheSignature(string authorization, string id) =>
        Assert.Equal(id, SqsEndpoint.AccessKeyId(authorization).ToString());

    private static string Signed(string id) =>
        $"AWS4-HMAC-SHA256 Credential={id}/20261222/us-east-1/sqs/aws4_request, SignedHeaders=host;x-amz-date, Signature=00";

    private Task<Reply> SendAsync(string path, string authorization, string body, params (string Name, string Value)[] headers) =>
        _node.Http.SendAsync(
            HttpMethod.Post,
            path,
            Encoding.UTF8.GetBytes(body),
            "application/x-www-form-urlencoded",
            authorization.Length == 0 ? headers : [("Authorization", authorization), .. headers]
        );
}
