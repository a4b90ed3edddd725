using System.CommandLine;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>
/// Checks whether a node is ready. It is intended for health checks in containers that have no other HTTP client.
/// </summary>
internal static class HealthCommand
{
    public static Command Build()
    {
        var url = new Argument<string>("URL") { Description = "The node's address. If it has no path, /healthz/ready is used." };
        var command = new Command("health", "Check a node's health. Exits with 0 if the node is ready and 1 otherwise.") { url };
        var access = new ClientSettings();
        var json = new Option<bool>("--json") { Description = "Print the result as one JSON object." };
        access.AddAuthenticationTo(command);
        command.Add(json);
        command.SetAction(
            async (parsed, _) =>
            {
                if (
                    !Uri.TryCreate(parsed.GetValue(url), UriKind.Absolute, out Uri? address)
                    || address.Scheme is not ("http" or "https")
                )
                {
                    throw new UsageException(
                        $"\"{parsed.GetValue(url)}\" is not a valid URL; expected an address such as http://127.0.0.1:8080."
                    );
                }

                using HttpClient http = Connect(access.Authorities(parsed));
                if (access.Token(parsed) is { } token)
                    http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
                (bool isReady, string message) = await ProbeAsync(http, address);
                if (parsed.GetValue(json))
                    JsonLine.Write(new JsonObject { ["ready"] = isReady, ["message"] = message });
                else
                    Console.Out.WriteLine(message);
                return isReady ? ExitCode.Success : ExitCode.Failed;
            }
        );
        return command;
    }

    /// <summary>The timeout includes the lookup, which takes 5 s for each of up to two silent name servers.</summary>
    public static HttpClient Connect(X509Certificate2Collection? authorities = null) =>
        new(ApiClient.CreateDefaultHandler(authorities)) { Timeout = TimeSpan.FromSeconds(15) };

    /// <summary>Returns whether the node reports that it is ready, and a description of the result.</summary>
    public static async Task<(bool IsReady, string Message)> ProbeAsync(HttpClient http, Uri address)
    {
        try
        {
            Uri target = address.AbsolutePath == "/" ? new Uri(address, "/healthz/ready") : address;
            using HttpResponseMessage response = await http.GetAsync(target);
            if (response.IsSuccessStatusCode)
                return (true, "ready");
            string hint = response.StatusCode == HttpStatusCode.Unauthorized ? $"; {ClientSettings.TokenHint}" : "";
            return (false, $"not ready: {await ReasonAsync(response)}{hint}");
        }
        catch (Exception exception) when (exception is HttpRequestException or SocketException or TaskCanceledException)
        {
            return (
                false,
                exception.GetBaseException() is AuthenticationException untrusted ? untrusted.Message : exception.Message
            );
        }
    }

    /// <summary>Returns the reason that the node gave for a 503 response, or else the status code.</summary>
    private static async Task<string> ReasonAsync(HttpResponseMessage response)
    {
        string status = $"{(int)response.StatusCode}";
        if (response.StatusCode != HttpStatusCode.ServiceUnavailable)
            return status;
        try
        {
            return JsonSerializer.Deserialize(await response.Content.ReadAsByteArrayAsync(), ClientJson.Default.Problem)?.Detail
                ?? status;
        }
        catch (JsonException)
        {
            // A proxy in front of the node sends its own error page.
            return status;
        }
    }
}
