namespace RaftQueue.Server.Contracts;

/// <summary>Iterates over the items of an array in a request. An item's errors are reported at its index.</summary>
public struct ArrayItems(RequestErrors errors, string name, int min, int max, int left)
{
    private int _left = left;

    /// <summary>The number of items seen so far, including those beyond the limit.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Opens the array that is the value of the member <paramref name="name"/>. If the value is not an array, records an error
    /// and returns false.
    /// </summary>
    public static bool TryOpen(
        scoped ref ValueReader reader,
        RequestErrors errors,
        string name,
        int min,
        int max,
        out ArrayItems items
    )
    {
        bool isArray = reader.TryOpenArray(out int left);
        items = new ArrayItems(errors, name, min, max, left);
        if (isArray)
            errors.Enter(name);
        else
            FieldReading.Reject(ref reader, errors, name, "Must be an array.");
        return isArray;
    }

    /// <summary>
    /// Advances to the next item, which the caller must take or skip. After the last item, returns false and records an error if
    /// there were too few or too many.
    /// </summary>
    public bool Next(scoped ref ValueReader reader)
    {
        if (Count > 0)
            errors.Leave();
        while (reader.NextItem(ref _left))
        {
            if (Count++ < max)
            {
                errors.Enter(Count - 1);
                return true;
            }

            reader.Skip();
        }

        errors.Leave();
        if (Count < min || Count > max)
            errors.Add(name, $"Must have {min} to {max} items, but has {Count}.");
        return false;
    }
}
