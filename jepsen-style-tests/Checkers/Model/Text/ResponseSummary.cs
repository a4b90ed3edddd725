namespace RaftQueue.Checkers.Model;

/// <summary>
/// Condenses responses in the text format of <see cref="ResultText"/> and the model into single readable lines.
/// </summary>
public static class ResponseSummary
{
    private const string JobPrefix = "JobDetails { ";
    private const string JobSuffix = " }";
    private const string FieldSeparator = ", ";
    private const int MaxLines = 3;

    /// <summary>The fields that identify a job and summarize its state.</summary>
    private static readonly string[] KeyFields =
    [
        "Sequence",
        "State",
        "Reason",
        "Attempt",
        "Version",
        "RunAt",
        "UniqueKey",
        "Payload",
        "CancelRequested",
        "Lease",
    ];

    /// <summary>
    /// Returns the parts in which two responses differ, as one line per response: the differing rows and, for a job that is in
    /// both, only the differing fields.
    /// </summary>
    public static (string Actual, string Expected) Difference(string actual, string expected)
    {
        ArgumentNullException.ThrowIfNull(actual);
        ArgumentNullException.ThrowIfNull(expected);
        string[] ones = actual.Split('\n');
        string[] others = expected.Split('\n');
        var left = new List<string>();
        var right = new List<string>();
        for (int row = 0; row < Math.Max(ones.Length, others.Length); row++)
        {
            string one = row < ones.Length ? ones[row] : "";
            string other = row < others.Length ? others[row] : "";
            if (one == other)
                continue;
            (one, other) = DifferingFields(one, other);
            if (one.Length > 0)
                left.Add(one);
            if (other.Length > 0)
                right.Add(other);
        }

        return (Joined(left, actual), Joined(right, expected));
    }

    /// <summary>Returns all rows of a response on one line, with only the key fields of each job.</summary>
    public static string Line(string response)
    {
        ArgumentNullException.ThrowIfNull(response);
        return response.Length == 0 ? "nothing" : string.Join(" / ", response.Split('\n').Select(Row));
    }

    /// <summary>
    /// For two rows with the same fields, returns the first field, which identifies the row, followed by the fields that differ.
    /// </summary>
    private static (string One, string Other) DifferingFields(string one, string other)
    {
        string[] ones = Fields(one);
        string[] others = Fields(other);
        if (ones.Length != others.Length || ones.Length == 1)
            return (Row(one), Row(other));
        int[] positions =
        [
            .. Enumerable.Range(0, ones.Length).Where(position => position == 0 || ones[position] != others[position]),
        ];
        return (
            string.Join(FieldSeparator, positions.Select(position => ones[position])),
            string.Join(FieldSeparator, positions.Select(position => others[position]))
        );
    }

    private static string Row(string row)
    {
        string[] fields = Fields(row);
        return fields.Length == 1
            ? fields[0]
            : string.Join(FieldSeparator, fields.Where((field, position) => position == 0 || IsInformative(field)));
    }

    private static string[] Fields(string row)
    {
        row = row.Trim();
        int job = row.IndexOf(JobPrefix, StringComparison.Ordinal);
        if (job < 0)
            return [row];
        row = row.Remove(job, JobPrefix.Length);
        return (row.EndsWith(JobSuffix, StringComparison.Ordinal) ? row[..^JobSuffix.Length] : row).Split(FieldSeparator);
    }

    private static bool IsInformative(string field) =>
        field.Split(" = ", 2) is [{ } name, { } value]
        && value is not ("" or "0" or "None" or "False")
        && KeyFields.Contains(name, StringComparer.Ordinal);

    private static string Joined(List<string> rows, string text)
    {
        if (rows.Count == 0)
            return text.Length == 0 ? "nothing" : "no more rows";
        string more = rows.Count > MaxLines ? $" and {rows.Count - MaxLines} more rows" : "";
        return string.Join(" / ", rows.Take(MaxLines)) + more;
    }
}
