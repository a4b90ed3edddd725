namespace RaftQueue.Server.Tests.Access;

public sealed class CrossSiteTests(TestNode node) : IClassFixture<TestNode>
{
    [Theory]
    [InlineData("cross-site", "forbidden")]
    [InlineData("same-site", "forbidden")]
    [InlineData("same-origin", "ok")]
    [InlineData("none", "ok")]
    public async Task AnotherSiteCannotStartABackupButCanLinkToTheDashboard(string site, string outcome)
    {
        var browser = new ApiClient(node.Http, FaktoryAddress: "", Token: null);
        string method = outcome == "ok" ? "HEAD" : "GET";
        Assert.Equal(outcome, await browser.OutcomeAsync($"{method} /v1/cluster/backup", null, ("Sec-Fetch-Site", site)));
        Assert.Equal(outcome, await browser.OutcomeAsync("GET /v1/jobs?payloadContains=a", null, ("Sec-Fetch-Site", site)));
        Assert.Equal(0, node.Host.Server.LastBackupAtMs);
        Assert.Equal("ok", await browser.OutcomeAsync("GET /", null, ("Sec-Fetch-Site", site)));
        await browser.OkAsync("GET /healthz/ready", null, ("Sec-Fetch-Site", site));
    }
}
