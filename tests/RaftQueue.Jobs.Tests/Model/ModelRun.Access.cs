using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates commands on access tokens and the audit log, and the callers of all other client commands.</summary>
public sealed partial class ModelRun
{
    private static readonly string[] TokenNames = ["first", "second"];

    private readonly SortedSet<ulong> _secretIds = []; // including the revoked ones
    private bool _hasCallers;
    private PlainCaller? _caller;

    /// <summary>Picks the caller of a step's commands, or none. Its token is usually valid.</summary>
    private PlainCaller? AnyCaller(Choices choices)
    {
        if (_model.Secrets.Count == 0)
        {
            CreateToken(choices);
            Flush();
        }

        if (choices.OneIn(4) || _model.Secrets.Count == 0)
            return null;
        ulong id = choices.OneIn(8) ? AnySecretId(choices) : choices.Of([.. _model.Secrets]).Id;
        string queues = choices.Of("*", "a", "b*", "a*,c,d", "ab*,b,c");
        ulong owner = choices.Of(0UL, 1UL, ulong.MaxValue);
        return new PlainCaller(id, queues, owner, KeepsHeaders: owner != 1);
    }

    private ulong AnySecretId(Choices choices) => choices.Of([1_000_000UL, .. _secretIds]);

    private void ManageAccess(Choices choices)
    {
        for (int i = 1 + choices.Below(4); i > 0; i--)
        {
            string name = choices.Of(TokenNames);
            switch (choices.Below(7))
            {
                case 0 or 1 or 2:
                    CreateToken(choices);
                    break;
                case 3 or 4:
                    DeleteToken(name, choices.Of(Enum.GetValues<SecretChoice>()));
                    break;
                case 5:
                    ulong id = AnySecretId(choices);
                    Add(CommandType.TokenUsed, AccessBodies.Used(id), () => _model.TokenUsed(id));
                    break;
                default:
                    AuditEntry entry = AccessBodies.Entry("first", choices.Of(Roles.Operate, Roles.Admin));
                    Add(CommandType.Audit, AccessBodies.Audit(entry), () => _model.Audit(entry));
                    break;
            }
        }
    }

    private void CreateToken(Choices choices)
    {
        AccessToken token = AccessBodies.Token(choices.Of(TokenNames), choices.OneIn(3) ? _now + choices.Of(0, 1, 900) : null);
        Add(CommandType.CreateToken, AccessBodies.Create(token), () => _model.CreateToken(token));
    }

    private void DeleteToken(string name, SecretChoice choice) =>
        Add(CommandType.DeleteToken, AccessBodies.Delete(name, choice), () => _model.DeleteToken(name, choice));

    private void DeleteTokens()
    {
        foreach (string name in _model.Secrets.Select(secret => secret.Name).Distinct())
            DeleteToken(name, SecretChoice.All);
    }

    /// <summary>Compares the follower, whose tokens and audit log are regularly rebuilt from its pages.</summary>
    private void CompareAccess()
    {
        _secretIds.UnionWith(_model.Secrets.Select(secret => secret.Id));
        Assert.Equal(_model.SecretTexts, AccessText.TokensOf(_follower.Store));
        Assert.Equal(_model.Secrets.Select(secret => secret.Id), _follower.Store.AccessTokens.Tokens.Select(secret => secret.Id));
        Assert.Equal(_model.AuditEntries, AccessText.AuditOf(_follower.Store));
    }
}
