using System.CommandLine;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Sends a message to a job, and lists a job's messages.</summary>
internal static class JobMessageCommands
{
    private static readonly Argument<string> Id = new("ID") { Description = "The job's id." };
    private static readonly Argument<string?> Recipient = new("ID")
    {
        Description = "The job's id. Omit it to address the job with --queue and --unique-key.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private static readonly Option<string?> Queue = new("--queue") { Description = "The job's queue.", HelpName = "QUEUE" };
    private static readonly Option<string?> UniqueKey = new("--unique-key")
    {
        Description = "The job's unique key. If no job holds it, the newest job with that key gets the message.",
        HelpName = "KEY",
    };
    private static readonly Option<string> Name = new("--name")
    {
        Description = "The name by which the handler receives the message.",
        HelpName = "NAME",
        Required = true,
    };
    private static readonly Option<string> Payload = new("--payload") { Description = "The message's data.", HelpName = "JSON" };
    private static readonly Option<string?> Key = new("--key")
    {
        Description = "Identifies the message, so that repeating the command does not store it twice.",
        HelpName = "KEY",
    };

    public static Command BuildSend() =>
        ClientCommand.Build("send", "Send a message to a job.", [Recipient, Queue, UniqueKey, Name, Payload, Key], SendAsync);

    public static Command BuildList() => ClientCommand.Build("messages", "List a job's messages.", [Id], ListAsync);

    private static async Task<int> SendAsync(ClientCommand run)
    {
        ParseResult parsed = run.Parsed;
        if (!JsonText.TryParse(parsed.GetValue(Payload) ?? "null", out JsonText payload, out string? error))
            throw new UsageException($"--payload is not valid JSON ({error}); a string needs double quotes.");
        (string name, string? key) = (parsed.GetValue(Name)!, parsed.GetValue(Key));
        SentMessage sent = (parsed.GetValue(Recipient), parsed.GetValue(Queue), parsed.GetValue(UniqueKey)) switch
        {
            ({ Length: > 0 } id, null, null) => await run.Client.SendAsync(id, name, payload, key),
            (null, { Length: > 0 } queue, { } unique) => await run.Client.SendByUniqueKeyAsync(queue, unique, name, payload, key),
            _ => throw new UsageException("specify either the job's ID, or both --queue and --unique-key."),
        };
        if (run.IsJson)
            JsonLine.Write(JsonSerializer.SerializeToElement(sent, ClientJson.Default.SentMessage));
        else
            Console.WriteLine($"{(sent.Duplicate ? "Already sent" : "Sent")} to job {sent.JobId} as message {sent.Index}.");
        return ExitCode.Success;
    }

    private static Task<int> ListAsync(ClientCommand run) =>
        run.ShowAsync(ApiRequest.JobPath(run.Parsed.GetValue(Id)!) + "/messages", ClientJson.Default.MessageList, list =>
        {
            var table = new TextTable("NAME", "INDEX", "SENT", "PAYLOAD");
            foreach (ListedMessage message in list.Messages)
            {
                string payload = message.PayloadHidden ? "(hidden)" : ResumeStateLines.Abbreviate(message.Payload.Text);
                table.Add(message.Name, $"{message.Index}", $"{Times.Text(message.SentAt)}", payload.ReplaceLineEndings(" "));
            }

            table.Write("No messages.");
        });
}
