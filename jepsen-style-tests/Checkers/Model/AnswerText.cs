namespace RaftQueue.Checkers.Model;

/// <summary>
/// Condenses responses in the text format of <see cref="ResultText"/> and the model into single readable lines.
/// </summary>
public static class AnswerText
{
    private const string JobBegins = "JobShot { ";
    private const string JobEnds = " }";
    private const string FieldsPart = ", ";
    private const int MostLines = 3;

    /// <summary>The fields that identify a job and summarize its state.</summary>
    private static readonly string[] Telling = ["Sequence", "State", "Reason", "Attempt", "Version", "RunAt", "UniqueKey", "Payload", "CancelRequested", "Lease"];

    /// <summary>
    /// Returns the parts in which two responses differ, as one line per response: the differing rows and, for a job that is in
    /// both, only the differing fields.
    /// </summary>
    public static (string Told, string Expected) Difference(string told, string expected)
    {
        ArgumentNullException.ThrowIfNull(told);
        ArgumentNullException.ThrowIfNull(expected);
        string[] ones = told.Split('\n');
        string[] others = expected.Split('\n');
        var left = new List<string>();
        var right = new List<string>();
        for (int row = 0; row < Math.Max(ones.Length, others.Length); row++)
        {
            string one = row < ones.Length ? ones[row] : "";
            string other = row < others.Length ? others[row] : "";
            if (one == other) continue;
            (one, other) = Apart(one, other);
            if (one.Length > 0) left.Add(one);
            if (other.Length > 0) right.Add(other);
        }

        return (Joined(left, told), Joined(right, expected));
    }

    /// <summary>Returns all rows of a response on one line, with only the key fields of each job.</summary>
    public static string Line(string answer)
    {
        ArgumentNullException.ThrowIfNull(answer);
        return answer.Length == 0 ? "nothing" : string.Join(" / ", answer.Split('\n').Select(Row));
    }

    /// <summary>
    /// For two rows with the same fields, returns the first field, which identifies the row, followed by the fields that differ.
    /// </summary>
    private static (string One, string Other) Apart(string one, string other)
    {
        string[] ones = Fields(one);
        string[] others = Fields(other);
        if (ones.Length != others.Length || ones.Length == 1) return (Row(one), Row(other));
        int[] places = [.. Enumerable.Range(0, ones.Length).Where(place => place == 0 || ones[place] != others[place])];
        return (string.Join(FieldsPart, places.Select(place => ones[place])), string.Join(FieldsPart, places.Select(place => others[place])));
    }

    private static string Row(string row)
    {
        string[] fields = Fields(row);
        return fields.Length == 1 ? fields[0] : string.Join(FieldsPart, fields.Where((field, place) => place == 0 || SaysSomething(field)));
    }

    private static string[] Fields(string row)
    {
        row = row.Trim();
        int job = row.IndexOf(JobBegins, StringComparison.Ordinal);
        if (job < 0) return [row];
        row = row.Remove(job, JobBegins.Length);
        return (row.EndsWith(JobEnds, StringComparison.Ordinal) ? row[..^JobEnds.Length] : row).Split(FieldsPart);
    }

    private static bool SaysSomething(string field) =>
        field.Split(" = ", 2) is [{ } name, { } value] && value is not ("" or "0" or "None" or "False") && Telling.Contains(name, StringComparer.Ordinal);

    private static string Joined(List<string> rows, string whole)
    {
        if (rows.Count == 0) return whole.Length == 0 ? "nothing" : "nothing more";
        string more = rows.Count > MostLines ? $" and {rows.Count - MostLines} more rows" : "";
        return string.Join(" / ", rows.Take(MostLines)) + more;
    }
}
