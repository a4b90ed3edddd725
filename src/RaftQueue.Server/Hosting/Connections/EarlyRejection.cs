using System.Net.Sockets;
using System.Text;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Sheds a plain HTTP request before the web server pays for its connection. It only peeks at the request,
/// and grants nothing: whatever it does not recognize takes the ordinary path. Not thread-safe.
/// </summary>
internal sealed class EarlyRejection(ServerContext server, FloodBacklog flood)
{
    private static readonly Response ApiResponse = new(ProblemReplies.Write(NodeAdmission.Rejection));

    /// <summary>The SDKs of both SQS protocols retry a 503 without a body.</summary>
    private static readonly Response EmptyResponse = new([]);

    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly DroppedConnections _dropped = new(server.Admission, flood);

    public enum Result
    {
        /// <summary>Nothing was read, and the web server must serve the connection.</summary>
        Passed,

        /// <summary>The connection awaits its first request, or another one after a rejection.</summary>
        Held,

        /// <summary>The socket must be closed.</summary>
        Ended,
    }

    /// <param name="unreadBytes">The rest of a rejected body, which precedes the next request.</param>
    public Result Apply(Socket socket, TcpState state, bool mayKeepOpen, ref int unreadBytes)
    {
        _dropped.Sweep();
        if (unreadBytes > 0)
            return Discard(socket, ref unreadBytes);
        if (!state.HasTimedOut && !server.Admission.IsShedding)
            return Result.Passed;
        socket.Blocking = false;
        Span<byte> received = _buffer.AsSpan(0, socket.Receive(_buffer, SocketFlags.Peek, out SocketError error));
        if (received.IsEmpty && error != SocketError.WouldBlock)
            return Result.Ended;
        if (received.IsEmpty && mayKeepOpen)
            return Result.Held;
        if (
            !PeekedRequest.TryParse(received, out PeekedRequest request)
            || request.BodyBytes > server.Limits.BodyBytes
            || Classify(request) is not var (route, shareName, response)
            || server.Admission.FindQueue(route) is not { } queue
        )
            return Result.Passed;
        if (state.HasTimedOut)
        {
            _dropped.Record(socket, state, route, shareName);
            return Result.Ended;
        }

        // Closing a connection while its body arrives would reset it, and the caller would miss the response.
        int missingBytes = request.BodyBytes - request.Body.Length;
        bool keepsOpen = mayKeepOpen && request.IsKeepAlive;
        if ((missingBytes > 0 && !keepsOpen) || !queue.RejectsNewConnection(shareName, queue.CostOf(request.BodyBytes)))
            return Result.Passed;
        server.Admission.CountShed(route, shareName);
        flood.Divert(socket);
        byte[] bytes = keepsOpen ? response.KeepingOpen : response.Closing;
        // Either call falls short only if the client has left or does not read.
        bool isComplete =
            socket.Receive(received, SocketFlags.None, out _) == received.Length
            && socket.Send(bytes, SocketFlags.None, out _) == bytes.Length;
        unreadBytes = missingBytes;
        return keepsOpen && isComplete ? Discard(socket, ref unreadBytes) : Result.Ended;
    }

    /// <summary>With MSG_TRUNC, Linux drops the bytes instead of copying them.</summary>
    private Result Discard(Socket socket, ref int unreadBytes)
    {
        for (int count; unreadBytes > 0; unreadBytes -= count)
        {
            count = socket.Receive(
                _buffer.AsSpan(0, Math.Min(unreadBytes, _buffer.Length)),
                SocketFlags.Truncated,
                out var error
            );
            if (count == 0)
                return error == SocketError.WouldBlock ? Result.Held : Result.Ended;
        }

        return Result.Held;
    }

    private (string Route, string ShareName, Response Response)? Classify(in PeekedRequest request)
    {
        (string method, string path, string? authorization) = (request.Method, request.Path, request.Authorization);
        bool isSqs = method == "POST" && (path == "/" || SqsEndpoint.QueueOf(new(path)) is not null);
        if (isSqs && request.SqsTarget is null && request.Body.Length < request.BodyBytes)
            return null; // The action may be in the rest of the form.
        string route = isSqs ? SqsEndpoint.Classify(request.SqsTarget, request.Body).Route : NodeAdmission.RouteOf(method, path);
        if (route.Equals(RequestClass.Lease.Route, StringComparison.OrdinalIgnoreCase) && MayHaveOutcomes(request))
            return null;
        string? shareName = "";
        if (server.Tokens.Length > 0)
            shareName = ShareNameOf(isSqs ? SqsEndpoint.AccessKeyId(authorization) : ClientProtocol.BearerToken(authorization));
        return shareName is null ? null : (route, shareName, isSqs || method == "HEAD" ? EmptyResponse : ApiResponse);
    }

    /// <summary>JSON can escape the letters of a field's name.</summary>
    private static bool MayHaveOutcomes(in PeekedRequest lease) =>
        lease.Body.Length < lease.BodyBytes || lease.Body.IndexOf("finish"u8) >= 0 || lease.Body.Contains((byte)'\\');

    /// <summary>Returns null for an invalid token, so that the ordinary path logs the failed authentication.</summary>
    private string? ShareNameOf(ReadOnlySpan<char> token)
    {
        if (server.Services.Access.FindBySecret(token) is Caller caller)
            return caller.ShareName ?? "";
        return Authentication.FindConfigured(server, token) is null ? null : "";
    }

    private sealed class Response(byte[] problem)
    {
        public byte[] KeepingOpen { get; } = Encode(problem, "");

        public byte[] Closing { get; } = Encode(problem, "Connection: close\r\n");

        private static byte[] Encode(byte[] problem, string headers)
        {
            string type = problem.Length == 0 ? "" : $"Content-Type: {MediaTypes.Problem}\r\n";
            headers += $"Content-Length: {problem.Length}\r\n{type}Retry-After: 1\r\n";
            return [.. Encoding.ASCII.GetBytes($"HTTP/1.1 503 Service Unavailable\r\n{headers}\r\n"), .. problem];
        }
    }
}
