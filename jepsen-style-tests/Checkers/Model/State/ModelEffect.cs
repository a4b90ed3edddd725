using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The effects of a command or, for a replay, of the original command.</summary>
public sealed class ModelEffect
{
    public bool Replayed { get; set; }

    public List<(ModelJob Job, bool Created, bool? Replaced)> Enqueued { get; } = [];

    public List<TokenStatus> Statuses { get; } = [];

    public List<ModelJob> Granted { get; } = [];
}
