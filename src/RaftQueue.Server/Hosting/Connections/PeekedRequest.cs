using System.Buffers;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Hosting;

/// <summary>The parts of an HTTP/1 request that a <see cref="PlainGate"/> needs, as Kestrel's own parser reads them.</summary>
internal sealed class PeekedRequest : IHttpRequestLineHandler, IHttpHeadersHandler
{
    private static readonly HttpParser<PeekedRequest> Parser = new(showErrorDetails: false);
    private static readonly byte[] Problem = ProblemReplies.Write(NodeAdmission.Rejection);

    private string _method = "";
    private string _path = "";
    private string? _authorization;
    private string? _sqsTarget;
    private int? _contentLength;
    private bool _isAmbiguous;
    private ReadOnlyMemory<byte> _body; // the part that has arrived

    public bool IsKeepAlive { get; private set; }

    public int BodyBytes => _contentLength ?? 0;

    public int MissingBytes => BodyBytes - _body.Length;

    private bool IsSqs => _method == "POST" && (_path == "/" || (_path[0] == '/' && SqsEndpoint.QueueOf(new(_path)) is not null));

    /// <summary>Returns null unless the bytes begin exactly one request whose length is unambiguous.</summary>
    public static PeekedRequest? Parse(ReadOnlyMemory<byte> bytes)
    {
        var request = new PeekedRequest();
        var reader = new SequenceReader<byte>(new ReadOnlySequence<byte>(bytes));
        try
        {
            bool hasHead = Parser.ParseRequestLine(request, ref reader) && Parser.ParseHeaders(request, ref reader);
            request._body = bytes[(int)reader.Consumed..];
            return hasHead && !request._isAmbiguous && request.MissingBytes >= 0 ? request : null;
        }
        catch (BadHttpRequestException)
        {
            return null; // Kestrel reports the error to the caller.
        }
    }

    /// <summary>Returns null if Kestrel must serve the request, for example to log a failed authentication.</summary>
    public (string Route, string ShareName)? Classify(ServerContext server)
    {
        ReadOnlySpan<byte> body = _body.Span;
        if (BodyBytes > server.Limits.BodyBytes || (IsSqs && _sqsTarget is null && MissingBytes > 0))
            return null; // An SQS action may be in the rest of the form.
        string route = IsSqs ? SqsEndpoint.Classify(_sqsTarget, body).Route : NodeAdmission.RouteOf(_method, _path);
        bool isLease = route.Equals(RequestClass.Lease.Route, StringComparison.OrdinalIgnoreCase);
        if (isLease && (MissingBytes > 0 || body.IndexOf("finish"u8) >= 0 || body.Contains((byte)'\\')))
            return null; // The request may have outcomes. JSON can escape the letters of a field's name.
        if (!server.RequiresToken)
            return (route, "");
        ReadOnlySpan<char> token = IsSqs ? SqsEndpoint.AccessKeyId(_authorization) : ClientProtocol.BearerToken(_authorization);
        if (server.Services.Access.FindBySecret(token) is { } caller)
            return (route, caller.ShareName ?? "");
        return Authentication.FindConfigured(server, token) is null ? null : (route, "");
    }

    /// <summary>Returns a complete 503 response. The SDKs of both SQS protocols retry one that has no body.</summary>
    public byte[] EncodeRejection(bool keepsOpen)
    {
        (byte[] body, string type) = IsSqs || _method == "HEAD" ? ([], "") : (Problem, $"Content-Type: {MediaTypes.Problem}\r\n");
        string headers = $"{(keepsOpen ? "" : "Connection: close\r\n")}Content-Length: {body.Length}\r\n{type}Retry-After: 1\r\n";
        return [.. Encoding.ASCII.GetBytes($"HTTP/1.1 503 Service Unavailable\r\n{headers}\r\n"), .. body];
    }

    public void OnStartLine(HttpVersionAndMethod versionAndMethod, TargetOffsetPathLength targetPath, Span<byte> startLine)
    {
        IsKeepAlive = versionAndMethod.Version == HttpVersion.Http11;
        _method = Encoding.Latin1.GetString(startLine[..versionAndMethod.MethodEnd]);
        _path = Encoding.Latin1.GetString(startLine.Slice(targetPath.Offset, targetPath.Length));
    }

    public void OnHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        _isAmbiguous |= Ascii.EqualsIgnoreCase(name, "Transfer-Encoding"u8) || Ascii.EqualsIgnoreCase(name, "Expect"u8);
        if (Ascii.EqualsIgnoreCase(name, "Content-Length"u8))
        {
            _isAmbiguous |= !int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int length);
            (_isAmbiguous, _contentLength) = (_isAmbiguous || _contentLength is not null, length);
        }
        else if (Ascii.EqualsIgnoreCase(name, "Authorization"u8))
            _authorization = Encoding.Latin1.GetString(value);
        else if (Ascii.EqualsIgnoreCase(name, "X-Amz-Target"u8))
            _sqsTarget = Encoding.Latin1.GetString(value);
        else if (Ascii.EqualsIgnoreCase(name, "Connection"u8))
            IsKeepAlive &= Ascii.EqualsIgnoreCase(value, "keep-alive"u8);
    }

    public void OnHeadersComplete(bool endStream) { }

    public void OnStaticIndexedHeader(int index) => throw new NotSupportedException("HTTP/1 has no indexed headers.");

    public void OnStaticIndexedHeader(int index, ReadOnlySpan<byte> value) => OnStaticIndexedHeader(index);
}
