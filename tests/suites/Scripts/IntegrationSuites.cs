namespace RaftQueue.Suites.Scripts;

public sealed class IntegrationSuites(ITestOutputHelper output) : ScriptSuite(output)
{
    [Fact, Suite("lint", Tier.Core)]
    public void Lint() => Script("tests/scripts/lint.sh", needs: "git npm");

    [Fact, Suite("readme", Tier.Core)]
    public void Readme() => Script("tests/integration/readme/run.sh", needs: "root curl jq");

    [Fact, Suite("embedded", Tier.All)]
    public void Embedded() => Script("tests/integration/embedded/run.sh", needs: "root python3");

    [Fact, Suite("embedded-update", Tier.All)]
    public void EmbeddedUpdate() => Script("tests/integration/embedded/update.sh", needs: "git curl");

    [Fact, Suite("examples", Tier.All)]
    public void Examples() => Script("tests/integration/examples/run.sh", needs: Clients);

    [Fact, Suite("frameworks", Tier.Weekly)]
    public void Frameworks() => Script("tests/integration/frameworks/run.sh", needs: $"{Celery} npm");

    [Fact, Suite("guides", Tier.All)]
    public void Guides() => Script("tests/integration/guides/run.sh", needs: $"{Celery} psql redis-server");

    [Fact, Suite("push", Tier.All)]
    public void Push() => Script("tests/integration/push/run.sh", needs: "npm openssl gunicorn php apt-get");

    [Fact, Suite("recovery", Tier.All)]
    public void Recovery() => Script("tests/integration/recovery/run.sh", needs: "curl python3");

    [Fact, Suite("release", Tier.All)]
    public void Release() => Script("tests/integration/release/run.sh", needs: "root curl jq");

    [Fact, Suite("release-full", Tier.Soak)]
    public void ReleaseFull() => Script("tests/integration/release/full.sh", needs: $"{Docker} make gcc unzip npm");

    [Fact, Suite("samples", Tier.All)]
    public void Samples() => Script("tests/integration/samples/run.sh", needs: $"{Clients} jq python3-fastapi python3-uvicorn");

    [Fact, Suite("languages", Tier.Weekly)]
    public void Languages() => Script("tests/integration/samples/languages.sh");

    [Fact, Suite("smoke", Tier.All)]
    public void Smoke() =>
        Script($"tests/integration/smoke/run.py '{Path.GetDirectoryName(new Cluster(this).Program)}'", needs: "python3");

    [Fact, Suite("tour", Tier.Soak)]
    public void Tour() => Script("tests/integration/tour/run.sh");

    [Fact, Suite("site", Tier.Soak)]
    public void Site() => Script("tests/integration/site/run.sh", needs: "git python3 npm chromium");

    [Fact, Suite("opentofu", Tier.Weekly, Lane = Lane.Side)]
    public void Opentofu() => Script("tests/integration/opentofu/run.sh", needs: "micromamba");

    [Fact, Suite("platform", Tier.Weekly)]
    public void Platform() => Script("tests/integration/platform/run.sh", needs: "micromamba curl python3 openssl");

    [Fact, Suite("pushers", Tier.Soak)]
    public void Pushers() => Script("tests/integration/platform/pushers.sh", needs: "micromamba curl jq openssl");

    [Fact, Suite("format", Tier.Core)]
    public void Format() => Shell("dotnet tool restore && dotnet csharpier check .");

    // This project is outside the solution, so that a plain build does not download Playwright.
    [Fact, Suite("dashboard", Tier.All)]
    public void Dashboard()
    {
        string[] lines = Shell(
            "dotnet test -c Release tests/integration/dashboard --filter 'Category!=Suite'",
            needs: "chromium"
        );
        Assert.Matches("Passed: +[1-9][0-9]*, Skipped: +0,", string.Join('\n', lines));
    }
}
