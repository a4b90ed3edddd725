using RaftQueue.Checkers.Model;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Each watch accepts the model of cluster version 5, and reports what the model of version 4 does.</summary>
public sealed class PromiseWatchTests
{
    private static readonly PlainJob Version = new() { Key = "k", OnConflict = ConflictChoice.Replace };
    private static readonly PlainJob Grouped = new() { Group = "g" };

    private readonly List<string> _violations = [];
    private JobModel _model = null!;

    [Fact]
    public void AVersionIsNotDropped() => Check("was dropped", () =>
        {
            Enqueue(Version);
            Lease();
            Enqueue(Version);
        });

    [Fact]
    public void TwoVersionsDoNotRunTogether() => Check("together", () =>
        {
            Enqueue(Version with { Until = UniqueUntil.Leased });
            Lease();
            Enqueue(Version);
            Lease();
        });

    [Fact]
    public void TheLastVersionStartsLast() => Check("has a later version", () =>
        {
            Enqueue(Version with { Until = UniqueUntil.Leased });
            _model.Nack(Lease().ConvertAll(item => item with { DelayMs = 10 }));
            Enqueue(Version);
            _model.Ack(Lease());
            _model.Begin(10);
            _model.Ack(Lease());
            Lease();
        });

    [Theory]
    [InlineData("""{"k":1}""", "erase", "another type")]
    [InlineData("""{"z":1}""", null, "with the payload")]
    public void OnlyEqualJobsAreMerged(string payload, string? type, string violation) => Check(violation, () =>
        {
            _model.PutQueue("q", true, new SettingsPatch { UniqueBy = (true, true) }.ToMap());
            Enqueue(
                new() { Payload = """{"k":1}""" },
                new() { Payload = """{"z":0}""" },
                new() { Payload = payload, Type = type }
            );
        });

    [Theory]
    [InlineData("Dead (Nacked)")]
    [InlineData("Dead (Dependency)")]
    [InlineData("Succeeded")]
    public void AJobThatNeedsAttentionStays(string state) => Check($"although it is {state}", () =>
        {
            Enqueue(
                new() { KeepDeadMs = 2 * ReplicatedSettings.BuiltInKeepDeadMs },
                new(),
                new(),
                new() { DependsOn = [new() { EarlierJob = 0 }] }
            );
            _model.Nack([.. Lease().Concat(Lease()).Select(item => item with { Dead = true })]);
            List<ModelItem> recipient = Lease();
            _model.SendMessage(new(recipient[0].Token.Job, "paid"));
            _model.Ack(recipient);
            _model.Begin(0);
            _model.Begin(ReplicatedSettings.BuiltInKeepDeadMs);
        });

    [Fact]
    public void ARetriedJobStartsBeforeLaterOnes() => Check("before the retried job", () =>
        {
            Enqueue(Grouped, Grouped);
            _model.Retry(Kill().Sequence, ifVersion: null);
            Lease();
        });

    [Fact]
    public void NoJobOfAHeldGroupStarts() => Check("holds its group", () =>
        {
            Enqueue(Grouped, Grouped);
            // Version 4 would reject the setting.
            _model.Queue("q")!.Settings.Change(replaceAll: true, new ModelMap { ["onDead"] = "hold" });
            Kill();
            Lease();
        });

    /// <summary>No version strands a successor, so the test ends its predecessor without the model's rules.</summary>
    [Fact]
    public void AStrandedSuccessorIsReported()
    {
        Start(VersionGates.SafeDefaultsVersion);
        Enqueue(Version);
        ModelJob first = _model.Find(Lease()[0].Token.Job.Sequence)!;
        Enqueue(Version);
        _model.End([]);
        Assert.Empty(_violations);
        first.State = JobState.Succeeded;
        _model.End([]);
        Assert.Contains("waits for a predecessor", Assert.Single(_violations), StringComparison.Ordinal);
    }

    private void Check(string violation, Action scenario)
    {
        Start(VersionGates.SafeDefaultsVersion);
        scenario();
        Assert.Empty(_violations);
        Start(VersionGates.SafeDefaultsVersion - 1);
        scenario();
        Assert.Contains(_violations, found => found.Contains(violation, StringComparison.Ordinal));
    }

    private void Start(byte version)
    {
        _model = new JobModel(new ReplicatedSettings { Shards = 1 }) { Gates = new(version) };
        PromiseWatch.AttachAll(_model, (violation, _) => _violations.Add(violation), ignoresVersion: true);
        _model.Begin(0);
    }

    private void Enqueue(params PlainJob[] jobs) => _model.Enqueue("q", single: false, jobs, key: null);

    private List<ModelItem> Lease()
    {
        _model.Lease(["q"], max: 1, leaseMs: null, "worker", pullAhead: 0, key: null);
        return _model.Last.Granted.ConvertAll(job => new ModelItem(
            new LeaseToken(new JobId(job.Sequence, default, 0), job.Fence)
        ));
    }

    private JobId Kill()
    {
        ModelItem item = Lease()[0];
        _model.Nack([item with { Dead = true }]);
        return item.Token.Job;
    }
}
