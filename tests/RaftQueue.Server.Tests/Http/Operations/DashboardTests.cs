using System.Text.RegularExpressions;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Tests how the node serves the dashboard's files. Their behavior in a browser is tested in tests/integration/dashboard.
/// </summary>
public sealed partial class DashboardTests(TestNode node) : IClassFixture<TestNode>
{
    [Theory]
    [InlineData("/", "text/html")]
    [InlineData("/assets/app.js", "text/javascript")]
    [InlineData("/assets/views/overview.js", "text/javascript")]
    [InlineData("/assets/style.css", "text/css")]
    [InlineData("/assets/icon.svg", "image/svg+xml")]
    public async Task AFileIsServedWithItsContentTypeAndSecurityHeaders(string path, string type)
    {
        Reply reply = await node.Http.GetReplyAsync(path);
        Assert.Equal((200, type), (reply.Status, reply.Message.Content.Headers.ContentType!.MediaType));
        Assert.Equal(
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' *:*/assets/icon.svg; connect-src 'self'; "
                + "form-action 'none'; base-uri 'none'; frame-ancestors 'none'",
            reply.Header("Content-Security-Policy")
        );
        Assert.Equal(
            ("nosniff", "no-referrer", "no-cache"),
            (reply.Header("X-Content-Type-Options"), reply.Header("Referrer-Policy"), reply.Header("Cache-Control"))
        );
    }

    [Fact]
    public async Task ACachedFileIsNotSentAgain()
    {
        Reply first = await node.Http.GetReplyAsync("/assets/app.js");
        Reply again = await node.Http.SendAsync(
            HttpMethod.Get,
            "/assets/app.js",
            null,
            null,
            ("If-None-Match", first.Header("ETag")!)
        );
        Assert.Equal((304, 0), (again.Status, again.Body.Length));
        Reply changed = await node.Http.SendAsync(
            HttpMethod.Get,
            "/assets/app.js",
            null,
            null,
            ("If-None-Match", "\"of another version\"")
        );
        Assert.Equal((200, first.Text), (changed.Status, changed.Text));
        Reply head = await node.Http.SendAsync(HttpMethod.Head, "/", null, null);
        Assert.Equal((200, 0), (head.Status, head.Body.Length));
    }

    /// <summary>
    /// Every file that the dashboard references must be served. A file that was renamed or omitted from the assembly would cause
    /// a blank page.
    /// </summary>
    [Fact]
    public async Task EveryReferencedFileExists()
    {
        var seen = new HashSet<string>();
        var open = new Queue<string>(["/"]);
        while (open.TryDequeue(out string? path))
        {
            if (!seen.Add(path))
                continue;
            Reply reply = await node.Http.GetReplyAsync(path);
            Assert.True(reply.Status == 200, $"{path}: {reply.Status}");
            foreach (Match reference in FileReference().Matches(reply.Text))
            {
                string file = reference.Groups["file"].Value;
                // Imports are relative to the importing file, while URLs in markup are relative to the root.
                string from = file.StartsWith('.') ? path : "/";
                open.Enqueue(new Uri(new Uri(node.Host.Address, from), file).AbsolutePath);
            }
        }

        Assert.Contains("/assets/lib/preact.js", seen);
        Assert.Contains("/assets/views/cluster.js", seen);
    }

    [GeneratedRegex(
        """(?:^import .* from '|(?:src|href)=")(?<file>(?:\.|assets)[^'"]+)['"]""",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture,
        1000
    )]
    private static partial Regex FileReference();
}
