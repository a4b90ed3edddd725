using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Dashboard.Tests;

/// <summary>
/// A plain HTTP proxy on two ports that removes a path prefix and replaces <c>Host</c>, as nginx does by default. It has a host
/// name other than localhost, so the browser sends no <c>Sec-Fetch-Site</c>.
/// </summary>
internal sealed class ReverseProxy : IAsyncDisposable
{
    public const string HostName = "shop.test";

    private const string Prefix = "/shop";

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false });
    private readonly WebApplication _app;

    public ReverseProxy()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0", "http://127.0.0.1:0");
        _app = builder.Build();
        _app.Map(Prefix, (IApplicationBuilder branch) => branch.Run(ForwardAsync));
    }

    public bool SendsForwardedHeaders { get; set; } = true;

    public IEnumerable<string> Urls => _app.Urls.Select(url => $"http://{HostName}:{new Uri(url).Port}{Prefix}");

    public Task StartAsync(Uri target)
    {
        _http.BaseAddress = target;
        return _app.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _http.Dispose();
    }

    private async Task ForwardAsync(HttpContext http)
    {
        HttpRequest incoming = http.Request;
        using var request = new HttpRequestMessage(HttpMethod.Parse(incoming.Method), incoming.Path + incoming.QueryString);
        request.Content = incoming.ContentLength > 0 ? new StreamContent(incoming.Body) : null;
        foreach (var (name, values) in incoming.Headers.Where(header => header.Key != "Host"))
        {
            if (!request.Headers.TryAddWithoutValidation(name, values.ToString()))
                request.Content?.Headers.Add(name, values.ToString());
        }

        if (SendsForwardedHeaders)
        {
            request.Headers.Add("X-Forwarded-Host", incoming.Host.Value);
            request.Headers.Add("X-Forwarded-Prefix", Prefix);
        }

        using HttpResponseMessage response = await _http.SendAsync(request, http.RequestAborted);
        http.Response.StatusCode = (int)response.StatusCode;
        foreach (var (name, values) in response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated))
            http.Response.Headers[name] = values.ToArray();
        http.Response.Headers.Remove("Transfer-Encoding");
        if (await response.Content.ReadAsByteArrayAsync(http.RequestAborted) is { Length: > 0 } body)
            await http.Response.Body.WriteAsync(body, http.RequestAborted);
    }
}
