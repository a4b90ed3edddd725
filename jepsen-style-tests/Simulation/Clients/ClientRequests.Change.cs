using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

internal sealed partial class ClientRequests
{
    private ClientCall Change(JobId job, long? version)
    {
        ChangedFields all = UsesLongJobs ? ChangedFields.All : ChangedFields.All & ~ChangedFields.ResumeState;
        var fields = (ChangedFields)(1 + _random.NextBelow((int)all));
        PlainJob given = Job(0) with { Payload = $"\"p{_step.Number}\"", Bytes = false, ContentType = null };
        bool isTimed = fields.HasFlag(ChangedFields.Schedule);
        var change = new Operation
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.Change,
            Shard = job.Shard,
            InvokedNs = history.NextNs(),
            IdempotencyKey = OneIn(4) ? OwnKey : null,
            KeyBody = $"{_step.Number}",
            Job = job,
            IfVersion = OneIn(4) ? version : null,
            IsTimed = isTimed,
            DelayMs = isTimed ? given.DelayMs : null,
            RunAtMs = isTimed ? given.RunAtMs : null,
            NewPayload = fields.HasFlag(ChangedFields.Payload) ? given.Payload : null,
            Resume = fields.HasFlag(ChangedFields.ResumeState) ? new RequestedResume(State: null) : null,
        };
        return Submit(change, ClientCommands.Change(change, fields, given));
    }
}
