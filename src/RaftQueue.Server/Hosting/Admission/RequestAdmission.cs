using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Hosting;

/// <summary>What one request of any protocol holds: a ticket of an <see cref="AdmissionQueue"/>, or a long poll.</summary>
internal sealed class RequestAdmission : ILongPollAdmission, IDisposable
{
    private readonly ServerContext _server;
    private readonly OpenConnection _connection;
    private readonly string _shareName;
    private AdmissionQueue? _queue;
    private AdmissionQueue.Ticket? _ticket;
    private bool _isLongPoll;

    private RequestAdmission(ServerContext server, OpenConnection connection, string shareName) =>
        (_server, _connection, _shareName) = (server, connection, shareName);

    /// <summary>Whether an HTTP connection must be closed after an error response.</summary>
    public bool ClosesConnection
    {
        get => field || IsLongPollDenied;
        private set;
    }

    /// <summary>Whether the request was not allowed to wait. Its retries must not hold the connection either.</summary>
    public bool IsLongPollDenied { get; private set; }

    public bool HasCallerLeft => TcpState.Of(_connection.Socket).IsClosed;

    /// <summary>The result is <see cref="ILongPollAdmission.Current"/> until the calling asynchronous method returns.</summary>
    public static RequestAdmission Open(ServerContext server, OpenConnection connection, Caller caller)
    {
        var admission = new RequestAdmission(server, connection, caller.ShareName ?? "");
        ILongPollAdmission.Current = admission;
        server.Admission.CountRequest();
        connection.RequestCount++;
        return admission;
    }

    /// <summary>
    /// Waits for the request's turn. Returns false if the request is shed, or if its caller has left while it waited.
    /// </summary>
    public async ValueTask<bool> TryEnterAsync(RequestClass request, long bodyBytes, bool skipsIfLeft = true)
    {
        if (request.IsExempt)
        {
            _server.Admission.AddOfferedCost(AdmissionQueue.CostOfWrite(bodyBytes));
            return true;
        }

        AdmissionQueue queue = _queue = _server.Admission.QueueOf(request);
        TcpState state = TcpState.Of(_connection.Socket);
        bool hasLeft = skipsIfLeft && state.HasTimedOut;
        _ticket = hasLeft
            ? null
            : queue.Enter(_shareName, queue.CostOf(bodyBytes), state.DataAgeMs, _connection.RequestCount == 1);
        bool isAdmitted = _ticket is not null;
        if (_ticket is { Turn: { } turn } ticket)
        {
            CancellationToken closed = skipsIfLeft && !turn.Task.IsCompleted ? _connection.Closed : default;
            await using (closed.UnsafeRegister(_ => queue.Leave(ticket, hasCallerLeft: true), null))
                isAdmitted = await turn.Task;
            // Otherwise a chain of requests that complete synchronously would keep the thread from all other work.
            await Task.Yield();
            hasLeft = closed.IsCancellationRequested || (closed.CanBeCanceled && HasCallerLeft);
        }

        if (isAdmitted && !hasLeft)
            return true;
        EndWork(hasLeft);
        if (hasLeft)
            _server.Admission.CountAbandoned();
        else
            _server.Admission.CountShed(request.Route, _shareName);
        ClosesConnection = true; // The listener rejects or paces a retry at a fraction of the cost.
        return false;
    }

    /// <summary>Records a wait for the client, which says nothing about the node's load.</summary>
    public void ExcludeDelay(long delayMs) => _ticket?.SinceMs += delayMs;

    /// <summary>Lets the next request start, because this one will only wait or send its response.</summary>
    public void EndWork(bool hasCallerLeft = false)
    {
        if (Interlocked.Exchange(ref _ticket, null) is { } ticket)
            _queue!.Leave(ticket, hasCallerLeft);
    }

    public bool TryBeginLongPoll(LongPollKind kind)
    {
        _isLongPoll = _isLongPoll || _server.LongPolls.TryAdd(_shareName, kind);
        if (_isLongPoll)
            EndWork();
        IsLongPollDenied = !_isLongPoll;
        return _isLongPoll;
    }

    public void Dispose()
    {
        EndWork(hasCallerLeft: _ticket is not null && HasCallerLeft);
        if (Interlocked.Exchange(ref _isLongPoll, false))
            _server.LongPolls.Remove(_shareName);
    }
}
