using System.Collections.Concurrent;
using RaftQueue.Client;

namespace RaftQueue.Conformance;

// The names of these types are part of a program's result, which is the same in every language.
internal sealed class Declined(string message) : PermanentFailureException(message);

internal sealed class Invalid(string message) : Exception(message);

internal sealed class Unavailable(string message) : Exception(message);

/// <summary>Sends the effects of a program to the suite's driver, which responds on standard input.</summary>
internal static class Driver
{
    private static readonly ConcurrentDictionary<int, TaskCompletionSource<Response>> Requests = new();
    private static int _lastTicket;

    public static async Task<JsonText> AskAsync(JobContext context, string label, object? argument = null)
    {
        int ticket = Interlocked.Increment(ref _lastTicket);
        if (ticket == 1)
            new Thread(ReadResponses) { IsBackground = true }.UnsafeStart();
        Requests[ticket] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Events.Print(
            new
            {
                Event = "ask",
                context.Job.Id,
                context.Fence,
                label,
                argument,
                ticket,
            }
        );
        Response response = await Requests[ticket].Task;
        return response.Error switch
        {
            null => response.Value ?? default,
            nameof(Declined) => throw new Declined(label) { Details = JsonText.From(new { Code = 402 }) },
            nameof(Invalid) => throw new Invalid(label),
            nameof(Unavailable) => throw new Unavailable(label),
            _ => throw new IOException(response.Error),
        };
    }

    private static void ReadResponses()
    {
        using var input = new StreamReader(Console.OpenStandardInput());
        while (input.ReadLine() is { } line)
        {
            Response response = JsonText.Parse(line).To<Response>()!;
            Requests[response.Ticket].SetResult(response);
        }
    }

    private sealed record Response(int Ticket, JsonText? Value = null, string? Error = null);
}
