using System.Reflection;
using System.Runtime.Loader;
using System.Text.Json;
using System.Text.Json.Serialization;
using Xunit.Abstractions;

namespace RaftQueue.Client.Tests.Values;

/// <summary>The cost of the value check, and its settings.</summary>
public sealed class ValueCheckTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(JsonIgnoreCondition.Never)]
    [InlineData(JsonIgnoreCondition.WhenWritingNull)]
    [InlineData(JsonIgnoreCondition.WhenWritingDefault)]
    public void FiftyRecordsAllocateAtMostThreeTimesAsMuchAsTheSerializer(JsonIgnoreCondition condition)
    {
        JsonSerializerOptions options = Omitting(condition);
        var payload = new Envelope<Line[]>([.. Enumerable.Range(1, 50).Select(id => new Line(id, "pen", 2, Note: null))]);
        long alone = AllocatedBytes(() => JsonSerializer.Serialize(payload, options));
        long withCheck = AllocatedBytes(() => JsonText.FromPayload(payload, options));
        output.WriteLine($"{condition}: {withCheck} bytes, and {alone} for the serializer alone");
        Assert.InRange(withCheck, alone, 3 * alone);
    }

    [Theory]
    [InlineData(JsonIgnoreCondition.WhenWritingNull)]
    [InlineData(JsonIgnoreCondition.WhenWritingDefault)]
    public void AnOmittedNullIsRejectedEveryTimeIfTheReaderWouldReplaceIt(JsonIgnoreCondition condition)
    {
        JsonSerializerOptions options = Omitting(condition);
        var letter = new Letter(Subject: null);
        for (int i = 0; i < 2; i++)
        {
            Assert.Contains("Letter.Language", Rejection(letter with { Language = null }), StringComparison.Ordinal);
            Assert.Contains("Letter.Footer", Rejection(letter with { Footer = null }), StringComparison.Ordinal);
            Assert.Equal(letter, JsonText.From(letter, options).To<Letter>(options));
        }

        string Rejection(Letter lossy) => Assert.Throws<NotSupportedException>(() => JsonText.From(lossy, options)).Message;
    }

    [Fact]
    public void AStructThatWouldBeWrittenAsAnEmptyObjectIsRejected() =>
        Assert.Throws<NotSupportedException>(() => JsonText.From(new { Id = new OpaqueId("a") }));

    [Fact]
    public void ASwitchTurnsTheCheckOffAndKeepsTuples()
    {
        const string Switch = "RaftQueue.Client.DisableValueCheck";
        var value = (WithPrivateSetter<int>.Of(1), WithPrivateField<int>.Of(2));
        Assert.Throws<NotSupportedException>(() => JsonText.From(value));

        // The library has now read the switch, so only a second copy of it sees the change.
        Assembly library = new AssemblyLoadContext("unchecked").LoadFromAssemblyPath(typeof(JsonText).Assembly.Location);
        MethodInfo from = library
            .GetType(typeof(JsonText).FullName!)!
            .GetMethod(nameof(JsonText.From), [Type.MakeGenericMethodParameter(0), typeof(JsonSerializerOptions)])!;
        AppContext.SetSwitch(Switch, true);
        try
        {
            object? json = from.MakeGenericMethod(value.GetType()).Invoke(null, [value, null]);
            Assert.Equal("""{"item1":{"content":1},"item2":{"id":1,"content":2}}""", json?.ToString());
        }
        finally
        {
            AppContext.SetSwitch(Switch, false);
        }
    }

    private static JsonSerializerOptions Omitting(JsonIgnoreCondition condition) =>
        new(JsonSerializerDefaults.Web) { DefaultIgnoreCondition = condition };

    /// <summary>Returns the minimum of several calls, because a call may have to fill caches and buffer pools.</summary>
    private static long AllocatedBytes(Action write) =>
        Enumerable
            .Range(0, 5)
            .Min(_ =>
            {
                long before = GC.GetAllocatedBytesForCurrentThread();
                write();
                return GC.GetAllocatedBytesForCurrentThread() - before;
            });

    private readonly struct OpaqueId(string value)
    {
        public override string ToString() => value;
    }
}
