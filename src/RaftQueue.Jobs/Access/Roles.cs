namespace RaftQueue.Jobs;

/// <summary>What an access token may do. Only <see cref="Admin"/> implies other roles. The values are stored.</summary>
[Flags]
public enum Roles
{
    None = 0,
    Read = 1,
    Enqueue = 2,
    Work = 4,
    Operate = 8,
    Admin = 16,
    Backup = 32,
    Metrics = 64,
    Complete = 128,
    Any = Read | Enqueue | Work | Operate | Admin | Backup | Metrics | Complete,
}
