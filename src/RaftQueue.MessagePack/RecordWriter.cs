namespace RaftQueue.MessagePack;

/// <summary>
/// Appends optional fields to a record whose required fields have been written. An absent field is written as nil only if a later
/// field is present, so a new optional field does not change the bytes of a record that does not use it.
/// </summary>
/// <example><c>if (record.BeginOptional(limit != 0)) writer.WriteInt64(limit);</c></example>
public struct RecordWriter
{
    internal const int NoHeader = -1;

    private readonly PooledBuffer _output;
    private readonly int _headerOffset;
    private int _written;
    private int _absent;

    internal RecordWriter(PooledBuffer output, int headerOffset, int requiredFields)
    {
        _output = output;
        _headerOffset = headerOffset;
        _written = requiredFields;
    }

    /// <summary>
    /// Moves to the next optional field and returns <paramref name="isPresent"/>. If it is true, the caller must write the value
    /// next. The record's earlier fields may move within the buffer.
    /// </summary>
    public bool BeginOptional(bool isPresent)
    {
        if (isPresent)
            AddField();
        else
            _absent++;
        return isPresent;
    }

    private void AddField()
    {
        int fields = _written + _absent + 1;
        if (_headerOffset != NoHeader)
            UpdateHeader(fields);
        for (; _absent > 0; _absent--)
            _output.Write(MessagePackCode.Nil);
        _written = fields;
    }

    private readonly void UpdateHeader(int fields)
    {
        if (fields <= MessagePackCode.MaxFixArrayLength)
        {
            _output.Patch(_headerOffset, 1)[0] = (byte)(MessagePackCode.FixArray | fields);
            return;
        }

        if (_written <= MessagePackCode.MaxFixArrayLength)
        {
            // The header grows from one byte to three.
            _output.Write([0, 0]);
            Span<byte> record = _output.Patch(_headerOffset, _output.Length - _headerOffset);
            record[1..^2].CopyTo(record[MessagePackPatching.HeaderBytes..]);
            record[0] = MessagePackCode.Array16;
        }

        MessagePackPatching.SetCount(_output, _headerOffset, fields);
    }
}
