using System.Net;
using System.Text;

namespace RaftQueue.Cli.Tests;

/// <summary>A fake server that reports a single-node cluster and responds to every other request with 429.</summary>
internal sealed class RejectingServer : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly Task _serving;

    public RejectingServer()
    {
        _listener.Prefixes.Add(Address);
        _listener.Start();
        _serving = ServeAsync();
    }

    public string Address { get; } = $"http://127.0.0.1:{Scratch.FreePorts(1)}/";

    public void Dispose()
    {
        _listener.Close();
        _serving.GetAwaiter().GetResult();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context;
            try
            {
                context = await _listener.GetContextAsync();
            }
            catch (Exception exception) when (exception is HttpListenerException or ObjectDisposedException)
            {
                return; // the listener was closed
            }

            bool isClusterRequest = context.Request.Url!.AbsolutePath == "/v1/cluster";
            byte[] body = Encoding.UTF8.GetBytes(
                isClusterRequest
                    ? $$"""{"clusterId":"c","shards":[{"leader":1,"members":[{"id":1,"http":"{{Address}}"}]}]}"""
                    : """{"status":429}"""
            );
            await context.Request.InputStream.CopyToAsync(Stream.Null);
            context.Response.StatusCode = isClusterRequest ? 200 : 429;
            context.Response.ContentLength64 = body.Length;
            await context.Response.OutputStream.WriteAsync(body);
            context.Response.Close();
        }
    }
}
