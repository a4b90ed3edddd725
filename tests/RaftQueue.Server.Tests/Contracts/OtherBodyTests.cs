using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Contracts;

/// <summary>Tests parsing of lease requests, lease token operations and queue settings.</summary>
public sealed class OtherBodyTests
{
    private const string SixtyFour = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    private const string LongToken = SixtyFour + SixtyFour + SixtyFour + SixtyFour + "x";

    [Theory]
    [InlineData("{}", "/queues")]
    [InlineData("[]", "")]
    [InlineData("""{"queues":[]}""", "/queues")]
    [InlineData("""{"queues":"a"}""", "/queues")]
    [InlineData("""{"queues":["a","a"]}""", "/queues/1")]
    [InlineData("""{"queues":["a b"]}""", "/queues/0")]
    [InlineData("""{"queues":[""]}""", "/queues/0")]
    [InlineData("""{"queues":["ä"]}""", "/queues/0")]
    [InlineData("""{"queues":[1]}""", "/queues/0")]
    [InlineData("""{"queues":[{"name":"a","weight":2},"b"]}""", "/queues/1")]
    [InlineData("""{"queues":["a",{"name":"b","weight":2}]}""", "/queues/1")]
    [InlineData("""{"queues":[{"name":"a","weight":2},{"name":"a","weight":2}]}""", "/queues/1/name")]
    [InlineData("""{"queues":[{"name":"a"}]}""", "/queues/0/weight")]
    [InlineData("""{"queues":[{"weight":1}]}""", "/queues/0/name")]
    [InlineData("""{"queues":[{"name":null,"weight":1}]}""", "/queues/0/name")]
    [InlineData("""{"queues":[{"name":"a","weight":0}]}""", "/queues/0/weight")]
    [InlineData("""{"queues":[{"name":"a","weight":0.5}]}""", "/queues/0/weight")]
    [InlineData("""{"queues":["a"],"maxJobs":0}""", "/maxJobs")]
    [InlineData("""{"queues":["a"],"maxJobs":1001}""", "/maxJobs")]
    [InlineData("""{"queues":["a"],"leaseMs":99}""", "/leaseMs")]
    [InlineData("""{"queues":["a"],"leaseMs":43200001}""", "/leaseMs")]
    [InlineData("""{"queues":["a"],"leaseMs":-1}""", "/leaseMs")]
    [InlineData("""{"queues":["a"],"waitMs":60001}""", "/waitMs")]
    [InlineData("""{"queues":["a"],"waitMs":-1}""", "/waitMs")]
    [InlineData("""{"queues":["a"],"worker":5}""", "/worker")]
    [InlineData("""{"queues":["a"],"pullAheadMs":-1}""", "/pullAheadMs")]
    [InlineData("""{"queues":["a"],"wait":1}""", "/wait")]
    [InlineData("""{"queues":["a"],"finish":[]}""", "/finish")]
    [InlineData("""{"queues":["a"],"finish":{"releases":[]}}""", "/finish/releases")]
    [InlineData(
        """{"queues":["a"],"finish":{"acks":[{"token":"t"}],"nacks":[{"token":"t"},{"tokens":"t","token":"t"}]}}""",
        "/finish/nacks/1/tokens"
    )]
    [InlineData("""{"queues":["a"],"waitMs":1,"waitMs":1}""", "/waitMs")]
    public void ALeaseRequestErrorPointsToTheInvalidField(string json, string pointer)
    {
        Problem? problem = Parsing.Lease(Encoding.UTF8.GetBytes(json), BodyFormat.Json);
        Assert.Equal(pointer, Assert.Single(problem!.Errors).Pointer);
    }

    [Theory]
    [InlineData(LeaseVerb.Ack, "{}", "/acks")]
    [InlineData(LeaseVerb.Ack, """{"acks":[]}""", "/acks")]
    [InlineData(LeaseVerb.Ack, """{"acks":{}}""", "/acks")]
    [InlineData(LeaseVerb.Ack, """{"acks":["t"]}""", "/acks/0")]
    [InlineData(LeaseVerb.Ack, """{"acks":[{}]}""", "/acks/0/token")]
    [InlineData(LeaseVerb.Ack, """{"acks":[{"token":1}]}""", "/acks/0/token")]
    [InlineData(LeaseVerb.Ack, """{"acks":[{"token":null}]}""", "/acks/0/token")]
    [InlineData(LeaseVerb.Ack, $$"""{"acks":[{"token":"{{LongToken}}"}]}""", "/acks/0/token")]
    [InlineData(LeaseVerb.Ack, """{"acks":[{"token":"t","error":"e"}]}""", "/acks/0/error")]
    [InlineData(LeaseVerb.Ack, """{"acks":[{"token":"t","token":"t"}]}""", "/acks/0/token")]
    [InlineData(LeaseVerb.Ack, """{"nacks":[{"token":"t"}]}""", "/nacks")]
    [InlineData(LeaseVerb.Nack, """{"nacks":[{"token":"t","delayMs":"1"}]}""", "/nacks/0/delayMs")]
    [InlineData(LeaseVerb.Nack, """{"nacks":[{"token":"t","dead":1}]}""", "/nacks/0/dead")]
    [InlineData(LeaseVerb.Nack, """{"nacks":[{"token":"t","error":{}}]}""", "/nacks/0/error")]
    [InlineData(LeaseVerb.Extend, """{"extends":[{"token":"t"}]}""", "/extends/0/leaseMs")]
    [InlineData(LeaseVerb.Extend, """{"extends":[{"token":"t","leaseMs":"1"}]}""", "/extends/0/leaseMs")]
    [InlineData(LeaseVerb.Release, """{"releases":[{"token":"t","delayMs":true}]}""", "/releases/0/delayMs")]
    [InlineData(LeaseVerb.Reschedule, """{"reschedules":[{"token":"t"}]}""", "/reschedules/0/delayMs")]
    [InlineData(
        LeaseVerb.Reschedule,
        """{"reschedules":[{"token":"t","delayMs":1,"payload":1,"payloadBase64":"YQ=="}]}""",
        "/reschedules/0/payloadBase64"
    )]
    public void AMalformedItemRejectsTheWholeRequest(LeaseVerb verb, string json, string pointer)
    {
        Problem? problem = Parsing.Tokens(Encoding.UTF8.GetBytes(json), BodyFormat.Json, verb);
        Assert.Contains(pointer, problem!.Errors.Select(error => error.Pointer));
    }

    [Theory]
    [InlineData(LeaseVerb.Nack, """{"nacks":[{"token":"t","delayMs":-1},{"token":"u"}]}""")]
    [InlineData(LeaseVerb.Extend, """{"extends":[{"token":"t","leaseMs":99},{"token":"u","leaseMs":100}]}""")]
    [InlineData(LeaseVerb.Release, """{"releases":[{"token":"t","delayMs":9223372036854775807},{"token":"u"}]}""")]
    [InlineData(LeaseVerb.Reschedule, """{"reschedules":[{"token":"t","runAt":"soon"},{"token":"u","delayMs":0}]}""")]
    [InlineData(LeaseVerb.Reschedule, """{"reschedules":[{"token":"t","delayMs":1,"priority":10},{"token":"u","delayMs":0}]}""")]
    public void AnOutOfRangeValueRejectsOnlyItsOwnToken(LeaseVerb verb, string json)
    {
        using var scratch = new RequestScratch();
        scratch.Body.Write(Encoding.UTF8.GetBytes(json));
        using var request = new LeaseVerbRequest(new RequestLimits(), scratch, verb, 1, null);
        Assert.Null(BodyParsing.Run(request, scratch, BodyFormat.Json));
        Assert.Equal(ProblemCode.InvalidRequest, request.Items[0].Rejection!.Code);
        Assert.Null(request.Items[1].Rejection);
    }

    /// <summary>
    /// An error about a field with a huge name must have a truncated JSON pointer. Otherwise the name would appear twice in the
    /// response, with each <c>/</c> escaped as <c>~1</c>.
    /// </summary>
    [Fact]
    public void AnErrorBelowALongNameHasAShortPointer()
    {
        byte[] body = [.. "{\""u8, .. Encoding.ASCII.GetBytes(new string('/', 100_000)), .. "\":\""u8, 0xFF, .. "\"}"u8];
        Problem? problem = Parsing.Tokens(body, BodyFormat.Json, LeaseVerb.Ack);
        Assert.InRange(Assert.Single(problem!.Errors).Pointer.Length, 100, 300);
    }

    [Fact]
    public void TokensRejectedForTheSameReasonShareOneProblem()
    {
        using var scratch = new RequestScratch();
        scratch.Body.Write("""{"nacks":[{"token":"t","delayMs":-1},{"token":"u","delayMs":-2}]}"""u8);
        using var request = new LeaseVerbRequest(new RequestLimits(), scratch, LeaseVerb.Nack, 1, null);
        Assert.Null(BodyParsing.Run(request, scratch, BodyFormat.Json));
        Assert.NotNull(request.Items[0].Rejection);
        Assert.Same(request.Items[0].Rejection, request.Items[1].Rejection);
    }

    [Fact]
    public void AnOversizedResultRejectsOnlyItsOwnToken()
    {
        using var scratch = new RequestScratch();
        scratch.Body.Write(
            Encoding.UTF8.GetBytes(
                $"{{\"acks\":[{{\"token\":\"a\",\"result\":\"{new string('x', 1 << 20)}\"}},{{\"token\":\"b\"}}]}}"
            )
        );
        using var request = new LeaseVerbRequest(new RequestLimits(), scratch, LeaseVerb.Ack, 1, null);
        Assert.Null(BodyParsing.Run(request, scratch, BodyFormat.Json));
        Assert.Equal(ProblemCode.PayloadTooLarge, request.Items[0].Rejection!.Code);
        Assert.Null(request.Items[1].Rejection);
    }

    [Theory]
    [InlineData("[]", "")]
    [InlineData("""{"default":{}}""", "/default")]
    [InlineData("""{"defaults":[]}""", "/defaults")]
    [InlineData("""{"defaults":{"payload":1}}""", "/defaults/payload")]
    [InlineData("""{"defaults":{"unique":{"key":"k"}}}""", "/defaults/unique")]
    [InlineData("""{"defaults":{"priority":10}}""", "/defaults/priority")]
    [InlineData("""{"defaults":{"leaseMs":1}}""", "/defaults/leaseMs")]
    [InlineData("""{"defaults":{"retry":{"jitter":"1"}}}""", "/defaults/retry/jitter")]
    [InlineData("""{"defaults":{"tags":[1]}}""", "/defaults/tags/0")]
    [InlineData("""{"defaults":{"group":""}}""", "/defaults/group")]
    [InlineData("""{"uniqueBy":"/a"}""", "/uniqueBy")]
    [InlineData("""{"uniqueBy":["a"]}""", "/uniqueBy/0")]
    [InlineData("""{"uniqueBy":["/a","/~2"]}""", "/uniqueBy/1")]
    [InlineData("""{"uniqueBy":[null]}""", "/uniqueBy/0")]
    [InlineData("""{"keepFinished":-1}""", "/keepFinished")]
    [InlineData("""{"keepFinished":1.5}""", "/keepFinished")]
    [InlineData("""{"onFull":"drop"}""", "/onFull")]
    [InlineData("""{"groupConcurrency":1000001}""", "/groupConcurrency")]
    [InlineData("""{"rate":{}}""", "/rate")]
    [InlineData("""{"deadLetterQueue":"a b"}""", "/deadLetterQueue")]
    [InlineData("""{"deadLetterQueue":"q"}""", "/deadLetterQueue")]
    public void ASettingsErrorPointsToTheInvalidField(string json, string pointer)
    {
        Problem? problem = Parsing.Settings(Encoding.UTF8.GetBytes(json), out _);
        Assert.Equal(pointer, Assert.Single(problem!.Errors).Pointer);
    }

    [Theory]
    [InlineData("[]", "")]
    [InlineData("{}", "/action")]
    [InlineData("""{"filter":{"queue":"q"}}""", "/action")]
    [InlineData("""{"action":"cancel"}""", "/filter")]
    [InlineData("""{"filter":{},"action":"cancel"}""", "/filter")]
    [InlineData("""{"filter":{"state":null},"action":"cancel","all":false}""", "/filter/state")]
    [InlineData("""{"filter":[],"action":"cancel","all":true}""", "/filter")]
    [InlineData("""{"filter":{"queue":"q"},"action":"drop"}""", "/action")]
    [InlineData("""{"filter":{"queue":"q"},"action":"move"}""", "/to")]
    [InlineData("""{"filter":{"queue":"q"},"action":"cancel","to":"r"}""", "/to")]
    [InlineData("""{"filter":{"queue":"q"},"action":"cancel","all":1}""", "/all")]
    [InlineData("""{"filter":{"queue":"a b"},"action":"cancel"}""", "/filter/queue")]
    [InlineData("""{"filter":{"state":"done"},"action":"cancel"}""", "/filter/state")]
    [InlineData("""{"filter":{"state":["dead","done"]},"action":"cancel"}""", "/filter/state/1")]
    [InlineData("""{"filter":{"state":[]},"action":"cancel"}""", "/filter/state")]
    [InlineData("""{"filter":{"tag":["a",null]},"action":"cancel"}""", "/filter/tag/1")]
    [InlineData("""{"filter":{"tag":""},"action":"cancel"}""", "/filter/tag")]
    [InlineData("""{"filter":{"createdAfter":"soon"},"action":"cancel"}""", "/filter/createdAfter")]
    [InlineData("""{"filter":{"group":""},"action":"cancel"}""", "/filter/group")]
    [InlineData("""{"filter":{"priority":1},"action":"cancel"}""", "/filter/priority")]
    [InlineData("""{"filter":{"state":["ready","blocked"]},"action":"delete"}""", "/filter")]
    [InlineData("""{"filter":{"state":"ready","retrying":true},"action":"cancel"}""", "/filter")]
    public void ABulkChangeErrorPointsToTheInvalidField(string json, string pointer)
    {
        Problem? problem = Parsing.Bulk(Encoding.UTF8.GetBytes(json), out _);
        Assert.Equal(pointer, Assert.Single(problem!.Errors).Pointer);
    }

    [Fact]
    public void ABulkChangeCanBeReadByApply()
    {
        const string Json = """
            {"filter":{"queue":"q","state":["dead","cancelled"],"type":"t","tag":"a","uniqueKey":"k","createdAfter":"1970-01-01T00:00:01Z",
             "createdBefore":"1970-01-01T01:00:02+01:00"},"action":"delete"}
            """;
        Assert.Null(Parsing.Bulk(Encoding.UTF8.GetBytes(Json), out RequestScratch scratch));
        Assert.True(BulkCommand.TryRead(scratch.Command.WrittenSpan, out BulkCommand command));
        Assert.Equal(BulkAction.Delete, command.Action);
        JobFilter filter = command.Filter;
        Assert.Equal((1 << (int)JobState.Dead) | (1 << (int)JobState.Cancelled), filter.States);
        Assert.Equal((1000L, 2000L), (filter.CreatedAfterMs, filter.CreatedBeforeMs));
        Assert.Equal(
            "q t k",
            $"{Encoding.UTF8.GetString(filter.Queue)} {Encoding.UTF8.GetString(filter.Type)} "
                + $"{Encoding.UTF8.GetString(filter.UniqueKey)}"
        );
        Assert.Equal([0x91, 0xa1, (byte)'a'], filter.Tags.ToArray());
    }

    [Fact]
    public void SettingsCanBeReadByApply()
    {
        const string Json = """
            {"defaults":{"type":"t","priority":3,"delayMs":4,"maxAttempts":5,"retry":{"backoff":"fixed","baseMs":6,"maxMs":7,"jitter":0.5},
             "expireAfterMs":8,"keepMs":9,"keepDeadMs":10,"tags":["a"],"headers":{"jitter":"v"},"leaseMs":1000},"uniqueBy":["/a","/b~1c","/"],"keepFinished":11}
            """;
        Assert.Null(Parsing.Settings(Encoding.UTF8.GetBytes(Json), out RequestScratch scratch));
        Assert.True(PutQueueCommand.TryRead(scratch.Command.WrittenSpan, out PutQueueCommand command));
        Assert.True(QueueSettings.TryParse(command.Settings, out QueueSettings settings));
        Assert.Equal(new RetryPolicy(BackoffKind.Fixed, 6, 7, 500_000), settings.Defaults.Retry);
        Assert.Equal(
            (3, 4L, 5, 1000L),
            (settings.Defaults.Priority, settings.Defaults.DelayMs, settings.Defaults.MaxAttempts, settings.Defaults.LeaseMs)
        );
        Assert.Equal(["/a", "/b~1c", "/"], settings.UniqueBy.Select(Encoding.UTF8.GetString));
        Assert.Equal(11, settings.KeepFinished);
    }
}
