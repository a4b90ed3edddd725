using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>One invocation of a CLI command that connects to a cluster: its parsed arguments, client and output format.</summary>
internal sealed record ClientCommand(ParseResult Parsed, RaftQueueClient Client, bool IsJson)
{
    public required ClientSettings Settings { get; init; }

    /// <summary>Builds a command that has the common client options.</summary>
    /// <param name="description">The text for the help page.</param>
    /// <param name="symbols">
    /// The command's own arguments and options, which are listed before those of <see cref="ClientSettings"/>.
    /// </param>
    /// <param name="run">Executes the command and returns the exit code.</param>
    public static Command Build(string name, string description, IEnumerable<Symbol> symbols, Func<ClientCommand, Task<int>> run)
    {
        var settings = new ClientSettings();
        var command = new Command(name, description);
        foreach (Symbol symbol in symbols)
        {
            if (symbol is Argument argument)
                command.Add(argument);
            else
                command.Add((Option)symbol);
        }

        settings.AddTo(command);
        command.SetAction(
            async (parsed, _) =>
            {
                using RaftQueueClient client = settings.Connect(parsed);
                return await run(new ClientCommand(parsed, client, settings.IsJson(parsed)) { Settings = settings });
            }
        );
        return command;
    }

    /// <summary>Queries one specific node. Returns null if it does not respond.</summary>
    /// <param name="http">The node's address as other nodes know it, which may be unreachable from this machine.</param>
    /// <param name="query">The query to run.</param>
    public async Task<T?> QueryNodeAsync<T>(string? http, Func<RaftQueueClient, Task<T>> query)
        where T : class
    {
        if (!Uri.TryCreate(http, UriKind.Absolute, out Uri? address))
            return null;
        using RaftQueueClient client = Settings.ConnectTo(address, Parsed);
        try
        {
            return await query(client);
        }
        catch (RaftQueueException)
        {
            return null;
        }
    }

    /// <summary>
    /// Fetches and prints the resource at a path: as raw JSON with --json, and otherwise with <paramref name="write"/>.
    /// </summary>
    public async Task<int> ShowAsync<T>(string path, JsonTypeInfo<T> type, Action<T> write)
    {
        using JsonDocument response = await Client.Api.GetJsonAsync(path);
        Show(response, type, write);
        return ExitCode.Success;
    }

    public void Show<T>(JsonDocument response, JsonTypeInfo<T> type, Action<T> write)
    {
        if (IsJson)
            JsonLine.Write(response.RootElement);
        else
            write(response.Deserialize(type)!);
    }

    /// <summary>
    /// Prints a resource that the command has just changed. With --json, it is fetched again, so that the output includes the
    /// fields that this release does not know. If the token lacks the read role, or the job was not kept after it
    /// finished, <paramref name="changed"/> is printed.
    /// </summary>
    public async Task<int> ConfirmAsync<T>(string path, T changed, JsonTypeInfo<T> type, Action<T> write)
    {
        if (!IsJson)
        {
            write(changed);
            return ExitCode.Success;
        }

        try
        {
            return await ShowAsync(path, type, write);
        }
        catch (RaftQueueException exception) when (exception.Code is "forbidden" or "job_not_found")
        {
            JsonLine.Write(JsonSerializer.SerializeToElement(changed, type));
            return ExitCode.Success;
        }
    }

    /// <summary>Enumerates the items of a paginated list.</summary>
    /// <param name="path">The list's path, which must include a query string.</param>
    /// <param name="member">The JSON property that holds the items of a page.</param>
    public async IAsyncEnumerable<JsonElement> ListAsync(string path, string member)
    {
        var progress = new ProgressLine(period: TimeSpan.FromSeconds(10));
        string? cursor = "";
        while (cursor is not null)
        {
            using JsonDocument page = await Client.Api.GetJsonAsync(path + cursor);
            if (!page.RootElement.TryGetProperty("searchedPercent", out JsonElement percent))
                progress.End();
            else if (progress.IsDue)
                progress.Show($"searching: {percent}%");
            foreach (JsonElement item in page.RootElement.GetProperty(member).EnumerateArray())
                yield return item;
            cursor = page.RootElement.TryGetProperty("next", out JsonElement next)
                ? "&cursor=" + Uri.EscapeDataString(next.GetString()!)
                : null;
        }
    }

    /// <summary>
    /// Prints an entire list: as one raw JSON item per line with --json, and otherwise with <paramref name="write"/>.
    /// </summary>
    public async Task<int> ShowListAsync<T>(string path, string member, JsonTypeInfo<T> type, Action<IReadOnlyList<T>> write)
    {
        List<JsonElement> items = await ListAsync(path + "?limit=1000", member).Select(item => item.Clone()).ToListAsync();
        if (IsJson)
            items.ForEach(JsonLine.Write);
        else
            write([.. items.Select(item => item.Deserialize(type)!)]);
        return ExitCode.Success;
    }
}
