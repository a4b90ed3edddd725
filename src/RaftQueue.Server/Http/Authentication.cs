using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Http;

/// <summary>Checks a request's token, and bounds the memory that a client without the token can occupy.</summary>
internal static class Authentication
{
    /// <summary>The send buffer for a client without the token. Linux would otherwise grow it to 4 MiB.</summary>
    private const int AnonymousSendBufferBytes = 8 * 1024;

    /// <summary>
    /// Returns whether the request has the token or does not need it. The response to any request without the token is the last
    /// on its connection and is sent through a small buffer, because the client may never read it.
    /// </summary>
    public static bool Admit(HttpContext http, ServerContext server, ClientProtocol protocol, bool isPublic)
    {
        if (FindToken(http.Request, server, protocol) is { } accepted)
        {
            if (accepted.IsPrevious)
                server.AuthenticationLog.PreviousTokenUsed(protocol.Name, http.Connection.RemoteIpAddress);
            return true;
        }

        http.Response.Headers.Connection = "close";
        if (isPublic)
            ShrinkSendBuffer(http);
        else
            server.AuthenticationLog.Failed(
                protocol.Name,
                http.Connection.RemoteIpAddress,
                isTokenMissing: http.Request.Headers.Authorization.Count == 0
            );
        return isPublic;
    }

    /// <summary>
    /// Returns the first accepted token that the request carries, or null. All tokens are compared, so that the time taken does
    /// not reveal which one matched.
    /// </summary>
    public static AcceptedToken? FindToken(HttpRequest request, ServerContext server, ClientProtocol protocol)
    {
        AcceptedToken? found = null;
        foreach (AcceptedToken accepted in server.Tokens)
        {
            if (protocol.HasToken(request, accepted))
                found ??= accepted;
        }

        return found;
    }

    private static void ShrinkSendBuffer(HttpContext http)
    {
        try
        {
            if (http.Features.Get<IConnectionSocketFeature>() is { } connection)
                connection.Socket.SendBufferSize = AnonymousSendBufferBytes;
        }
        catch (Exception exception) when (exception is ObjectDisposedException or SocketException)
        {
            // The client has already disconnected.
            http.Abort();
        }
    }
}
