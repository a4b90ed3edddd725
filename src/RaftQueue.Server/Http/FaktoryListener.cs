using System.Net;
using Microsoft.AspNetCore.Connections;
using RaftQueue.Faktory;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Http;

/// <summary>
/// Accepts connections from Faktory clients on the address in the <c>Faktory</c> setting and passes them to
/// <see cref="FaktoryFrontEnd"/>.
/// </summary>
internal sealed class FaktoryListener : IDisposable
{
    private ServerContext? _server;
    private FaktoryFrontEnd? _frontEnd;

    /// <summary>Initializes the listener. Must be called before any address is bound.</summary>
    public void Open(ServerContext server)
    {
        RequestLimits limits = server.Limits;
        var faktoryLimits = new FaktoryLimits
        {
            ArgumentBytes = limits.PayloadBytes,
            BatchBytes = limits.BodyBytes,
            BatchJobs = limits.BatchJobs,
        };
        var requests = new RetryingRequests(server.Services, server.Clock, server.Stopping);
        _server = server;
        _frontEnd = new FaktoryFrontEnd(requests, server.Clock, faktoryLimits, server.Options.FaktoryPassword, server.Stopping);
    }

    public async Task ServeAsync(ConnectionContext connection)
    {
        try
        {
            await _frontEnd!.ServeAsync(new Client(_server!, connection));
        }
        catch (Exception exception)
        {
            if (exception is not (IOException or TimeoutException))
                ServerLog.FaktoryFailed(_server!.Logger, exception, connection.RemoteEndPoint);
            connection.Abort();
        }
    }

    public void Dispose() => _frontEnd?.Dispose();

    private sealed class Client(ServerContext server, ConnectionContext connection) : IFaktoryConnection
    {
        private readonly OpenConnection? _tracked = connection.Features.Get<OpenConnection>();
        private Caller _caller = Caller.Anonymous;
        private ResponseAccount? _account;
        private RequestAdmission? _admission;
        private bool _usesPreviousToken;

        public System.IO.Pipelines.IDuplexPipe Transport => connection.Transport;

        public CancellationToken Closed => connection.ConnectionClosed;

        public bool MustClose => _admission?.IsLongPollDenied == true;

        string IFaktoryConnection.Address => RequestAudit.AddressOf(Address);

        private IPAddress? Address => (connection.RemoteEndPoint as IPEndPoint)?.Address;

        public void ReportFailedLogin(bool isPasswordMissing) =>
            server.AuthenticationLog.Failed("Faktory", Address, isPasswordMissing);

        public void ReportPreviousPassword()
        {
            _usesPreviousToken = true;
            server.AuthenticationLog.PreviousTokenUsed("Faktory", Address);
        }

        public void Begin(Caller caller)
        {
            // A connection authenticates only once and may stay open for days. Each command counts as a use of the token, so that
            // the log keeps naming the clients that could not reconnect without it.
            if (_usesPreviousToken)
                ReportPreviousPassword();
            server.Enter();
            _caller = caller;
            _account = ResponseAccount.Open(server.Responses);
            _account.ShareName = caller.ShareName ?? "";
            if (_tracked is null)
                return;
            server.Connections.Assign(_tracked, caller);
            _tracked.Begin();
            _admission = RequestAdmission.Open(server, _tracked, caller);
        }

        public void End()
        {
            _account?.Dispose();
            _admission?.Dispose();
            _tracked?.End(server.Clock.MonotonicMicroseconds);
            server.Leave();
        }

        public Task AwaitWriteAsync(Task write, int responseBytes)
        {
            _admission?.EndWork();
            TimeSpan timeout = TimeSpan.FromMilliseconds(server.Options.HttpLimits.SendTimeoutMs);
            return _account?.AwaitClientAsync(write, responseBytes, timeout) ?? write.WaitAsync(timeout);
        }

        public bool MayBeginWork() => _tracked is null || server.MayBeginWork(_tracked);

        // A producer may pipeline its pushes and close its sending side without waiting for the responses.
        public ValueTask<bool> TryAdmitAsync(string verb, int lineBytes, bool isFinishing) =>
            _admission?.TryEnterAsync(
                new(isFinishing ? WorkLane.Finishing : WorkLane.NewWork, $"Faktory {verb}"),
                lineBytes,
                skipsIfLeft: false
            ) ?? ValueTask.FromResult(true);

        public ValueTask<IDisposable?> ReserveBufferAsync(int bytes, bool isFinishing) =>
            server.Limiter.AcquireAsync(
                _caller,
                bytes,
                isFinishing ? WorkLane.Finishing : WorkLane.NewWork,
                isFinishing ? default : Closed
            );
    }
}
