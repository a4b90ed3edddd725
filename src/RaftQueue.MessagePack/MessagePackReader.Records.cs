namespace RaftQueue.MessagePack;

// A record is an array of required fields, followed by optional fields and then by fields that only later versions know:
//
//     reader.TryReadRecordHeader(requiredFields: 1, out int rest)
//         && reader.TryReadString(out name)
//         && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out limit))
//         && reader.TryEndRecord(rest)
public ref partial struct MessagePackReader
{
    /// <summary>Reads the header of a record. Returns false if the record lacks a required field.</summary>
    /// <param name="requiredFields">The number of fields that every version writes. It never changes for a record.</param>
    /// <param name="rest">The number of fields that follow the required ones.</param>
    public bool TryReadRecordHeader(int requiredFields, out int rest)
    {
        int start = _position;
        int fields = NextCode - MessagePackCode.FixArray;
        if (fields is >= 0 and <= MessagePackCode.MaxFixArrayLength && fields < Remaining)
            _position++;
        else if (!TryReadArrayHeader(out fields))
            fields = -1;
        rest = fields - requiredFields;
        if (rest >= 0)
            return true;
        _position = start;
        rest = 0;
        return false;
    }

    /// <summary>
    /// Moves to the next optional field of a record. Returns true if the field is omitted or nil, and so has its default.
    /// Otherwise, the caller must read its value next.
    /// </summary>
    public bool TryReadAbsent(scoped ref int rest)
    {
        if (rest == 0)
            return true;
        rest--;
        return TryReadNil();
    }

    /// <summary>Skips the remaining fields of a record, which this version does not know.</summary>
    public bool TryEndRecord(int rest) => rest == 0 || TrySkipMany(rest);

    /// <summary>Skips the next <paramref name="count"/> values.</summary>
    public bool TrySkipMany(int count)
    {
        int start = _position;
        for (int i = 0; i < count; i++)
        {
            if (TrySkip())
                continue;
            _position = start;
            return false;
        }

        return true;
    }
}
