namespace RaftQueue.Jobs.State;

/// <summary>The head and tail slots of a linked list of job records. Both are 0 if the list is empty.</summary>
internal struct JobList
{
    public long Head;
    public long Tail;
}
