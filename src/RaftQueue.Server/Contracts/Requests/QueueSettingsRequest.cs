using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The body of a PUT or PATCH of a queue. It is validated and then copied unchanged into the settings map of
/// <see cref="QueueSettingsChange"/>, except that <c>jitter</c> is stored as <c>jitterPpm</c>. Null resets a setting to its
/// default (RFC 7396).
/// </summary>
/// <param name="queue">A valid queue name.</param>
/// <param name="replaceAll">True for PUT, false for PATCH.</param>
public sealed class QueueSettingsRequest(RequestLimits limits, RequestScratch scratch, byte[] queue, bool replaceAll)
    : BodyRequest
{
    private const long MaxKeepFinished = 1_000_000_000;
    private const long MaxJobs = 1_000_000_000; // upper bound for concurrency and maxJobs
    private const int MaxPointerBytes = 256;

    private static readonly Fields Names = new(
        "defaults",
        "uniqueBy",
        "keepFinished",
        "maxJobs",
        "onFull",
        "concurrency",
        "rate",
        "groupConcurrency",
        "onDead",
        "deadLetterQueue"
    );

    private static readonly Fields DefaultNames = new([
        .. ContentField.All.Select(field => field.Name),
        "priority",
        "delayMs",
        "maxAttempts",
        "retry",
        "expireAfterMs",
        "keepMs",
        "keepDeadMs",
        "leaseMs",
        "contentType",
        "group",
        "limits",
        "timeoutMs",
        "onDependencyFailure",
        "runAt",
        "external",
    ]);

    private static readonly Fields WhenFull = new("reject", "wait");
    private static readonly Fields WhenDead = new("continue", "hold");

    internal static readonly Fields RateNames = new("permits", "perMs", "burst");

    private readonly RequestErrors _errors = scratch.Errors;

    /// <summary>The parsed settings. They are complete only if the body is valid.</summary>
    public QueueSettingsChange? Change { get; private set; }

    /// <summary>Whether the request sets or removes a default that selects a job's handler or is part of its input.</summary>
    public bool SetsDefaultContent { get; private set; }

    /// <summary>Whether the request needs <see cref="VersionGates.SafeDefaultsVersion"/>.</summary>
    public bool SetsOnDead { get; private set; }

    public override bool IsShownInAudit => true;

    /// <summary>Headers need the same permission as payloads, which not every reader of the audit log has.</summary>
    public override void RedactForAudit(JsonNode body)
    {
        if (body["defaults"] is JsonObject defaults && defaults["headers"] is not null)
            defaults["headers"] = "***";
    }

    /// <summary>Parses the request and writes the command body to <see cref="RequestScratch.Command"/>.</summary>
    public override void Read(scoped ref ValueReader reader)
    {
        ValueReader settings = reader;
        SetsDefaultContent = replaceAll;
        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
            CheckSetting(ref reader, name);
        if (_errors.Any)
            return;
        scratch.Payload.Clear();
        Copy(ref settings, new MessagePackWriter(scratch.Payload));
        if (scratch.Payload.Length > JobLimits.MaxSettingsBytes)
            _errors.Add("The settings are too large.");
        Change = new QueueSettingsChange(scratch.Command, queue, replaceAll, scratch.Payload.WrittenSpan);
    }

    private void CheckSetting(scoped ref ValueReader reader, string name)
    {
        if (reader.TryTakeNull())
        {
            SetsDefaultContent |= name == "defaults";
            return;
        }

        switch (name)
        {
            case "defaults":
                CheckDefaults(ref reader, name);
                break;
            case "uniqueBy":
                CheckUniqueBy(ref reader, name);
                break;
            case "keepFinished":
                FieldReading.Integer(ref reader, _errors, name, 0, MaxKeepFinished);
                break;
            case "concurrency" or "maxJobs":
                FieldReading.Integer(ref reader, _errors, name, 1, MaxJobs);
                break;
            case "groupConcurrency":
                FieldReading.Integer(ref reader, _errors, name, 1, JobLimits.MaxGroupConcurrency);
                break;
            case "onFull":
                FieldReading.Choice(ref reader, _errors, name, WhenFull);
                break;
            case "onDead":
                SetsOnDead = FieldReading.Choice(ref reader, _errors, name, WhenDead) is not null;
                break;
            case "rate":
                CheckRate(ref reader, name);
                break;
            case "deadLetterQueue":
                CheckDeadLetterQueue(ref reader, name);
                break;
            default:
                throw new UnreachableException($"The setting {name} is not validated.");
        }
    }

    private void CheckDeadLetterQueue(scoped ref ValueReader reader, string name)
    {
        ReadOnlySpan<byte> deadLetterQueue = FieldReading.String(ref reader, _errors, name, QueueName.MaxLength);
        if (deadLetterQueue.IsEmpty)
            return;
        if (!QueueName.IsValid(deadLetterQueue))
            _errors.Add(name, $"{LeaseRequest.NameRule}.");
        else if (deadLetterQueue.SequenceEqual(queue))
            _errors.Add(name, "Must be a different queue, because dead jobs would otherwise return to this one.");
    }

    private void CheckRate(scoped ref ValueReader reader, string rate)
    {
        if (!RateNames.TryOpen(ref reader, _errors, rate, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            if (name == "perMs")
                FieldReading.Duration(ref reader, _errors, name, 1);
            else
                FieldReading.Integer(ref reader, _errors, name, 1, RateLimit.MaxPermits);
        }

        // Only a PUT must specify both `permits` and `perMs`, because a PATCH is merged into the existing rate limit.
        if (replaceAll && !(members.Has("permits"u8) && members.Has("perMs"u8)))
            _errors.Add(rate, "Must have permits and perMs.");
    }

    /// <summary>Validates a queue's default job settings, each with the rules of the corresponding job field.</summary>
    private void CheckDefaults(scoped ref ValueReader reader, string defaults)
    {
        if (!DefaultNames.TryOpen(ref reader, _errors, defaults, out ObjectMembers members))
            return;
        var parser = new JobParser(limits, scratch, default) { AllowsNullHeaders = true };
        var job = new JobSpec();
        parser.Begin();
        while (members.Next(ref reader, out string name))
        {
            SetsDefaultContent |= name is "headers" or "type" or "contentType";
            if (name == "leaseMs")
                FieldReading.Integer(ref reader, _errors, name, limits.MinLeaseMs, limits.MaxLeaseMs);
            else if (name is "runAt" or "onDependencyFailure" or "external")
                RejectAsDefault(ref reader, name);
            else
                parser.ReadField(ref reader, ref job, name);
        }
    }

    private void RejectAsDefault(scoped ref ValueReader reader, string name)
    {
        if (reader.TryTakeNull())
            return;
        _errors.Add(name, $"Cannot be a default of the queue. Set it on each job{(name == "runAt" ? ", or use delayMs" : "")}.");
        reader.Skip();
    }

    private void CheckUniqueBy(scoped ref ValueReader reader, string name)
    {
        if (!ArrayItems.TryOpen(ref reader, _errors, name, 0, JobLimits.MaxUniquePointers, out ArrayItems items))
            return;
        var pointers = new List<byte[]>();
        while (items.Next(ref reader))
        {
            bool isText = reader.TryTakeString(out ReadOnlySpan<byte> pointer);
            if (!isText)
                reader.Skip();
            if (!isText || pointer.Length > MaxPointerBytes || !IsPointer(pointer))
                _errors.Add($"Must be an RFC 6901 JSON pointer of at most {MaxPointerBytes} bytes, such as /customerId.");
            else
                pointers.Add(pointer.ToArray());
        }

        if (new UniquePointers(pointers).HasOverlap)
            _errors.Add(name, "A pointer must not repeat another one or point into its value, as /a/b does with /a.");
    }

    private static bool IsPointer(ReadOnlySpan<byte> pointer)
    {
        if (!pointer.IsEmpty && pointer[0] != '/')
            return false;
        for (int i = 0; i < pointer.Length; i++)
        {
            if (pointer[i] == '~' && (i + 1 == pointer.Length || pointer[i + 1] is not ((byte)'0' or (byte)'1')))
                return false;
        }

        return true;
    }

    /// <summary>Copies the reader's current, already validated value as MessagePack.</summary>
    private void Copy(scoped ref ValueReader reader, MessagePackWriter writer, bool isRetry = false)
    {
        int header = scratch.Payload.Length;
        int count = 0;
        if (reader.TryTakeString(out ReadOnlySpan<byte> text))
        {
            writer.WriteString(text);
        }
        else if (reader.TryTakeInteger(out long number))
        {
            writer.WriteInt64(number);
        }
        else if (reader.TryOpenArray(out int left))
        {
            writer.WriteArrayHeader(ushort.MaxValue);
            for (; reader.NextItem(ref left); count++)
                Copy(ref reader, writer);
            MessagePackPatching.SetCount(scratch.Payload, header, count);
        }
        else if (reader.TryOpenObject(out left))
        {
            writer.WriteMapHeader(ushort.MaxValue);
            for (; reader.NextMember(ref left, out ReadOnlySpan<byte> name); count++)
                CopyMember(ref reader, writer, name, isRetry);
            MessagePackPatching.SetCount(scratch.Payload, header, count);
        }
        else
        {
            reader.Skip();
            writer.WriteNil();
        }
    }

    private void CopyMember(
        scoped ref ValueReader reader,
        MessagePackWriter writer,
        scoped ReadOnlySpan<byte> name,
        bool isInRetry
    )
    {
        bool isJitter = isInRetry && name.SequenceEqual("jitter"u8); // A default header can have this name too.
        writer.WriteString(isJitter ? "jitterPpm"u8 : name);
        if (isJitter && JobParser.ReadJitter(ref reader, _errors, null) is { } millionths)
            writer.WriteInt64(millionths);
        else
            Copy(ref reader, writer, isRetry: name.SequenceEqual("retry"u8));
    }
}
