using System.Data.Common;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Outbox.Tests;

public sealed class DatabaseFailureTests : IDisposable
{
    private readonly RaftQueueClient _client = new([new Uri("http://127.0.0.1:1")]);
    private readonly CancellationTokenSource _stop = new();
    private readonly Warnings _warnings = new();

    public void Dispose()
    {
        _client.Dispose();
        _stop.Dispose();
    }

    /// <summary>A data source may run the application's code to connect, for example to fetch an access token.</summary>
    [Theory]
    [InlineData(typeof(HttpRequestException))]
    [InlineData(typeof(AuthenticationException))]
    [InlineData(typeof(TaskCanceledException))]
    public async Task TheRelayOutlastsAnyFailureToConnect(Type type)
    {
        await RunAsync((Exception)Activator.CreateInstance(type, "no token")!);
        Assert.Equal(["The database cannot be used; retrying: no token"], _warnings.Lines);
    }

    [Theory]
    [InlineData(typeof(ObjectDisposedException))]
    [InlineData(typeof(ArgumentException))]
    public Task ADataSourceThatCanNeverConnectEndsTheRelay(Type type) =>
        Assert.ThrowsAsync(type, () => RunAsync((Exception)Activator.CreateInstance(type, "unusable")!));

    [Fact]
    public async Task AWrappedCauseIsLogged()
    {
        await RunAsync(new IOException("The password provider failed", new HttpRequestException("no token")));
        Assert.EndsWith("The password provider failed (no token)", Assert.Single(_warnings.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public void EachCauseIsLoggedOncePerOutage()
    {
        var log = new RelayLog(_warnings);
        foreach (string cause in new[] { "refused after 3 ms", "read-only", "refused after 12 ms", "read-only" })
            log.Failed(RelayLog.Database, cause);
        log.Recovered(RelayLog.Database);
        log.Failed(RelayLog.Database, "read-only");
        Assert.Equal(
            [
                "The database cannot be used; retrying: refused after 3 ms",
                "The database still cannot be used: read-only",
                "The database cannot be used; retrying: read-only",
            ],
            _warnings.Lines
        );
    }

    private async Task RunAsync(Exception failure)
    {
        await using var database = new FailingDatabase(failure);
        _warnings.OnLine = _stop.Cancel;
        await new OutboxRelay(database, _client, _warnings).RunAsync(_stop.Token);
    }

    private sealed class FailingDatabase(Exception failure) : DbDataSource
    {
        public override string ConnectionString => "";

        protected override DbConnection CreateDbConnection() => throw failure;
    }

    private sealed class Warnings : ILogger
    {
        public List<string> Lines { get; } = [];

        public Action? OnLine { get; set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (!IsEnabled(logLevel))
                return;
            Lines.Add(formatter(state, exception));
            OnLine?.Invoke();
        }
    }
}
