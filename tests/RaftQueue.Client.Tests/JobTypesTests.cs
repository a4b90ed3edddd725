using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace RaftQueue.Client.Tests;

/// <summary>Job type names are stored with waiting jobs and shared between processes, so these tests pin them.</summary>
public sealed partial class JobTypesTests
{
    private const string Here = "RaftQueue.Client.Tests.JobTypesTests";

    public sealed record Plain;

    [JobType("mail")]
    public record Mail(string To);

    public sealed record UrgentMail(string To, int Level) : Mail(To);

    [JobType("sync")]
    public sealed record Sync<T>;

    public sealed record Outer<T>
    {
        public sealed record Inner<TInner>;

        public sealed record Leaf;
    }

    [JobType("point")]
    public readonly record struct Point(int X);

    [JsonSerializable(typeof(Mail))]
    internal sealed partial class BaseOnlyContext : JsonSerializerContext;

    [Theory]
    [InlineData(typeof(JobTypesTests), Here)]
    [InlineData(typeof(Plain), Here + ".Plain")]
    [InlineData(typeof(Mail), "mail")]
    [InlineData(typeof(UrgentMail), Here + ".UrgentMail")]
    [InlineData(typeof(Point?), "point")]
    [InlineData(typeof(Sync<Mail>), "sync<mail>")]
    [InlineData(typeof(Sync<Sync<string>>), "sync<sync<System.String>>")]
    [InlineData(typeof(Outer<Mail>.Inner<int>), Here + ".Outer<mail>.Inner<System.Int32>")]
    [InlineData(typeof(Outer<Mail>.Leaf), Here + ".Outer<mail>.Leaf")]
    [InlineData(typeof(Mail[]), "mail[]")]
    [InlineData(typeof(IEnumerable<List<Mail>>), "mail[][]")]
    [InlineData(typeof(Dictionary<string, Mail>), "System.Collections.Generic.KeyValuePair<System.String,mail>[]")]
    [InlineData(typeof(string), null)]
    [InlineData(typeof(object), null)]
    [InlineData(typeof(byte[]), null)]
    [InlineData(typeof(Dictionary<string, List<int>>), null)]
    [InlineData(typeof(JsonElement), null)]
    [InlineData(typeof(JsonObject), null)]
    [InlineData(typeof(JsonText), null)]
    public void ATypeHasAFixedName(Type type, string? name) => Assert.Equal(name, JobTypes.NameOf(type));

    [Fact]
    public void AnAnonymousTypeHasNoName()
    {
        NewJob job = NewJob.Of<object>(new { Mail = new Mail("ada") });
        Assert.Equal((null, """{"mail":{"to":"ada"}}"""), (job.Type, job.Payload?.Text));
    }

    [Fact]
    public void LongNamesFitTheLimitAndStayDistinct()
    {
        string first = JobTypes.NameOf(typeof(Outer<Outer<Plain>>.Inner<int>))!;
        string second = JobTypes.NameOf(typeof(Outer<Outer<Plain>>.Inner<long>))!;
        Assert.Equal($"{Here}.Outer<{Here}.Outer<{Here}"[..111] + "~34f82480341be2b3", first);
        Assert.Equal(128, second.Length);
        Assert.NotEqual(first, second);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(129)]
    public void AnAttributeRejectsANameThatNoJobCanHave(int length) =>
        Assert.ThrowsAny<ArgumentException>(() => new JobTypeAttribute(new string('a', length)));

    [Fact]
    public void CustomOptionsApplyToTheRuntimeType()
    {
        var options = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseUpper };
        Assert.Equal("""{"LEVEL":2,"TO":"ada"}""", NewJob.Of<Mail>(new UrgentMail("ada", 2), options).Payload?.Text);
    }

    [Fact]
    public async Task AContextWithoutTheRuntimeTypeThrowsInsteadOfDroppingFields()
    {
        using RaftQueueClient client = new FakeQueue().Servers.Client();
        await Assert.ThrowsAsync<NotSupportedException>(() =>
            client.EnqueueAsync("q", NewJob.Of(new UrgentMail("ada", 2), BaseOnlyContext.Default.Mail))
        );
    }
}
