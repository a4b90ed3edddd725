using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Actions;

/// <summary>One entry of a batch request. Each entry has its own outcome.</summary>
internal sealed class BatchEntry(string id, RequestFields fields)
{
    public RequestFields Fields => fields;

    /// <summary>Gets or sets the reason why the entry failed, or null if it did not fail.</summary>
    public SqsError? Error { get; set; }

    /// <summary>Reads and validates the entries of a batch request.</summary>
    /// <param name="action">
    /// The SQS action's name. In a form-encoded request, the field names of the entries start with it.
    /// </param>
    public static IReadOnlyList<BatchEntry> Read(ActionContext context, string action)
    {
        IReadOnlyList<RequestFields> items = context.Fields.Items("Entries", $"{action}RequestEntry");
        if (items.Count == 0)
            throw Rejected("EmptyBatchRequest", "There should be at least one entry in the request.");
        if (items.Count > context.Limits.Messages)
            throw Rejected(
                "TooManyEntriesInBatchRequest",
                $"Maximum number of entries per request are {context.Limits.Messages}. You have sent {items.Count}."
            );
        // Some clients omit the ids. The entry's index is used instead.
        BatchEntry[] entries =
        [
            .. items.Select(
                static (item, index) => new BatchEntry(item.Text("Id") ?? FormattableString.Invariant($"{index}"), item)
            ),
        ];
        var ids = new HashSet<string>(StringComparer.Ordinal);
        foreach (BatchEntry entry in entries)
        {
            if (entry.Id.Length is 0 or > 80 || !entry.Id.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
                throw Rejected(
                    "InvalidBatchEntryId",
                    "A batch entry id must have 1 to 80 letters, digits, hyphens and underscores."
                );
            if (!ids.Add(entry.Id))
                throw Rejected("BatchEntryIdsNotDistinct", $"Id {entry.Id} repeated.");
            Parameters.CheckEntry(action, entry.Fields);
        }

        return entries;
    }

    /// <summary>
    /// Reads a value from each entry, and marks an entry as failed if that throws. Returns the remaining entries with their
    /// values.
    /// </summary>
    public static IReadOnlyList<(BatchEntry Entry, T Value)> ReadEach<T>(
        IReadOnlyList<BatchEntry> entries,
        Func<RequestFields, T> read
    )
    {
        var valid = new List<(BatchEntry Entry, T Value)>(entries.Count);
        foreach (BatchEntry entry in entries)
        {
            try
            {
                valid.Add((entry, read(entry.Fields)));
            }
            catch (SqsException exception)
            {
                entry.Error = exception.Error;
            }
        }

        return valid;
    }

    /// <summary>Returns a writer for the batch response, which lists the successful and the failed entries.</summary>
    /// <param name="action">The action's name, which prefixes the entry elements in XML.</param>
    /// <param name="writeMore">Writes the fields of a successful entry other than its id.</param>
    public static Action<ReplyWriter> Respond(
        string action,
        IReadOnlyList<BatchEntry> entries,
        Action<ReplyWriter, BatchEntry>? writeMore = null
    ) =>
        reply =>
        {
            reply.Items(
                "Successful",
                $"{action}ResultEntry",
                [.. entries.Where(static entry => entry.Error is null)],
                (writer, entry) =>
                {
                    writer.Text("Id", entry.Id);
                    writeMore?.Invoke(writer, entry);
                }
            );
            reply.Items(
                "Failed",
                "BatchResultErrorEntry",
                [.. entries.Where(static entry => entry.Error is not null)],
                static (writer, entry) =>
                {
                    writer.Text("Id", entry.Id);
                    writer.Flag("SenderFault", entry.Error!.IsSenderFault);
                    writer.Text("Code", entry.Error.Code);
                    writer.Text("Message", MessageText.Sanitize(entry.Error.Message));
                }
            );
        };

    private string Id => id;

    private static SqsException Rejected(string name, string message) => new(new SqsError(400, name, message));
}
