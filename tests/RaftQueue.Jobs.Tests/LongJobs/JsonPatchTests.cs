using System.Text;
using System.Text.Json;
using RaftQueue.Checkers.Model;
using RaftQueue.MessagePack;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.LongJobs;

/// <summary>In these tests, <c>'</c> represents a double quote.</summary>
public sealed class JsonPatchTests
{
    private const string Document = "{'a':{'b':[1],'c':2},'d':3}";

    [Theory]
    [InlineData("[]", Document)]
    [InlineData("[{'op':'add','path':'/a/e','value':{ 'f' : 1.0 }}]", "{'a':{'b':[1],'c':2,'e':{ 'f' : 1.0 }},'d':3}")]
    [InlineData("[{'value':null,'path':'/a','op':'add'}]", "{'a':null,'d':3}")]
    [InlineData("[{'op':'add','path':'/a/b/-','value':2}]", "{'a':{'b':[1,2],'c':2},'d':3}")]
    [InlineData("[{'op':'remove','path':'/a'},{'op':'remove','path':'/\\u0064'}]", "{}")]
    [InlineData(
        "[{'op':'remove','path':'/a'},{'op':'add','path':'/a','value':{}},{'op':'add','path':'/a/-','value':1}]",
        "{'d':3,'a':{'-':1}}"
    )]
    [InlineData(
        "[{'op':'remove','path':'/a/c'},{'op':'add','path':'/a','value':[]},{'op':'add','path':'/a/-','value':1}]",
        "{'a':[1],'d':3}"
    )]
    [InlineData("[{'op':'add','path':'/~01~1\\'\\\\\\né','value':0}]", "{'a':{'b':[1],'c':2},'d':3,'~1/\\'\\\\\\u000aé':0}")]
    [InlineData("[{'op':'add','path':'/','value':0}]", "{'a':{'b':[1],'c':2},'d':3,'':0}")]
    public void APatchChangesOnlyItsTargets(string patch, string expected) =>
        Assert.Equal(Quote(expected), Apply(Utf8(patch), Utf8(Document)));

    [Theory]
    [InlineData(Document, "[{'op':'remove','path':'/x'}]")]
    [InlineData(Document, "[{'op':'remove','path':'/d'},{'op':'remove','path':'/d'}]")]
    [InlineData(Document, "[{'op':'add','path':'/x/y','value':1}]")]
    [InlineData(Document, "[{'op':'add','path':'/d/y','value':1}]")]
    [InlineData(Document, "[{'op':'add','path':'/a/b/0','value':1}]")]
    [InlineData(Document, "[{'op':'remove','path':'/a/b/-'}]")]
    [InlineData("{'a':1,'\\u0061':2}", "[{'op':'remove','path':'/a'}]")]
    [InlineData("{'\\ud800':1}", "[{'op':'add','path':'/a','value':1}]")]
    [InlineData("{'a':", "[]")]
    public void APatchWithoutATargetIsNotApplied(string document, string patch)
    {
        Assert.True(JsonPatch.IsValid(Utf8(patch)));
        Assert.Null(Apply(Utf8(patch), Utf8(document)));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("[1]")]
    [InlineData("[] 1")]
    [InlineData("[{'op':'replace','path':'/d','value':1}]")]
    [InlineData("[{'op':'add','path':'/d'}]")]
    [InlineData("[{'op':'remove','path':'/d','value':1}]")]
    [InlineData("[{'op':'remove','path':'/d','from':'/a'}]")]
    [InlineData("[{'op':'remove','path':'/d','path':'/a'}]")]
    [InlineData("[{'op':'remove','path':1}]")]
    [InlineData("[{'op':'remove','path':'d'}]")]
    [InlineData("[{'op':'add','path':'','value':1}]")]
    [InlineData("[{'op':'add','path':'/a/b/c/d','value':1}]")]
    [InlineData("[{'op':'add','path':'/~~01','value':1}]")]
    [InlineData("[{'op':'add','path':'/\\ud800','value':1}]")]
    public void OtherFormsAreInvalid(string patch)
    {
        Assert.False(JsonPatch.IsValid(Utf8(patch)));
        Assert.Null(Apply(Utf8(patch), Utf8(Document)));
    }

    [Theory]
    [InlineData(61, true)]
    [InlineData(62, false)]
    public void TheResultIsNoDeeperThanAWholeStateMayBe(int depth, bool applies)
    {
        string patch = $"[{{'op':'add','path':'/a/b/-','value':{new string('[', depth)}{new string(']', depth)}}}]";
        Assert.Equal(applies, Apply(Utf8(patch), Utf8(Document)) is not null);
    }

    [Fact]
    public void RandomPatchesMatchTheModel()
    {
        var choices = new Choices(1);
        (string state, int applied) = (Quote(Document), 0);
        for (int i = 0; i < TestRuns.Times(20_000); i++)
        {
            string patch = RandomPatch(choices);
            string? expected = new ModelPatch(patch, 0, 1).ApplyTo(state);
            Assert.Equal(expected, Apply(Utf8(patch), Utf8(state)));
            (state, applied) = (expected ?? state, applied + (expected is null ? 0 : 1));
        }

        Assert.True(applied > 100);
    }

    [Fact]
    public void ACorruptPatchOrDocumentYieldsValidJsonOrNothing()
    {
        var choices = new Choices(2);
        string[] fragments = ["\"", "\\", "\\ud800", "\\udc00", "\\u0000", "~", "/", "{", "]", ",", "\n", "é"];
        for (int i = 0; i < TestRuns.Times(50_000); i++)
        {
            string[] texts = [RandomPatch(choices), Quote(Document)];
            int which = choices.Below(2);
            texts[which] = texts[which].Insert(choices.Below(texts[which].Length), choices.Of(fragments));
            byte[] patch = Utf8(texts[0]);
            if (choices.OneIn(4))
                patch[choices.Below(patch.Length)] = (byte)choices.Below(256);
            if (Apply(patch, Utf8(texts[1])) is { } result)
                JsonDocument.Parse(result).Dispose();
        }
    }

    private static string RandomPatch(Choices choices)
    {
        return Quote($"[{string.Join(',', Enumerable.Range(0, 1 + choices.Below(3)).Select(_ => Operation()))}]");

        string Operation()
        {
            string path = string.Concat(
                Enumerable.Range(0, 1 + choices.Below(3)).Select(_ => choices.Of("/a", "/b", "/-", "/~0~1"))
            );
            return choices.OneIn(4)
                ? $"{{'op':'remove','path':'{path}'}}"
                : $"{{'op':'add','path':'{path}','value':{choices.Of("null", "'x'", "[]", "{}", "{'a':[],'b':{}}")}}}";
        }
    }

    private static string? Apply(byte[] patch, byte[] document)
    {
        using var result = new PooledBuffer();
        return JsonPatch.TryApply(patch, document, result)
            ? new UTF8Encoding(false, throwOnInvalidBytes: true).GetString(result.WrittenSpan)
            : null;
    }

    private static string Quote(string text) => text.Replace('\'', '"');

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(Quote(text));
}
