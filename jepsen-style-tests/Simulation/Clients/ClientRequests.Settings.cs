using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

internal sealed partial class ClientRequests
{
    private RandomSettings Settings => new(_random);

    private ClientCall PutQueue(string queue, string? key)
    {
        Operation operation = New(OperationKind.PutQueue, queue, key: key);
        var patch = new SettingsPatch
        {
            ReplaceAll = OneIn(3),
            KeepFinished = (OneIn(3), OneIn(2) ? null : _random.NextBelow(30)),
            UniqueBy = (OneIn(3), OneIn(2)),
            DefaultsNil = OneIn(10),
        };
        if (!patch.DefaultsNil)
            patch = patch with { Defaults = Settings.NumberDefaults(), OtherDefaults = Settings.OtherDefaults() };
        operation.DerivesKeys = patch.UniqueBy is (true, true);
        operation.ExpireAfterMs = patch.Defaults.Find(each => each.Name == "expireAfterMs").Value;
        return Submit(operation, ClientCommands.PutQueue(operation, patch));
    }
}
