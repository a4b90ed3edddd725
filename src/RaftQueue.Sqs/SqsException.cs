namespace RaftQueue.Sqs;

/// <summary>Aborts a request with an error that is returned to the client.</summary>
internal sealed class SqsException(SqsError error) : Exception(error.Message)
{
    public SqsError Error => error;
}
