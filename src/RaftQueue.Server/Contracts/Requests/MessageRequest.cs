using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses a message for a job.</summary>
/// <param name="isByKey">Whether the body names the job by its unique key.</param>
public sealed class MessageRequest(RequestLimits limits, RequestScratch scratch, bool isByKey) : BodyRequest
{
    private const string Remark = "the message's data goes under \"payload\"; ";

    private static readonly Fields Names = new("name", "payload", "key") { Remark = Remark };
    private static readonly Fields NamesByKey = new("name", "payload", "key", "uniqueKey") { Remark = Remark };

    private readonly RequestErrors _errors = scratch.Errors;

    /// <summary>The parsed message. It is complete only if the body is valid.</summary>
    public NewJobMessage Message { get; private set; } = new([], [], [], []);

    public override void Read(scoped ref ValueReader reader)
    {
        if (!(isByKey ? NamesByKey : Names).TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            byte[] value = name switch
            {
                "payload" => [.. FieldReading.Json(ref reader, _errors, name, limits.PayloadBytes)],
                "name" => [.. FieldReading.String(ref reader, _errors, name, JobLimits.MaxMessageNameBytes)],
                _ => [.. FieldReading.String(ref reader, _errors, name, limits.KeyBytes)],
            };
            Message = name switch
            {
                "payload" => Message with { Payload = value },
                "name" => Message with { Name = value },
                "key" => Message with { Key = value },
                _ => Message with { UniqueKey = value },
            };
        }

        if (!_errors.Any && Message.Name.Length == 0)
            _errors.Add("name", "This field is required.");
        if (!_errors.Any && isByKey && Message.UniqueKey.Length == 0)
            _errors.Add("uniqueKey", "This field is required.");
    }
}
