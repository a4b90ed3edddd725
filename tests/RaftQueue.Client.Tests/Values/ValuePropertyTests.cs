using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using FsCheck;
using FsCheck.Fluent;
using RaftQueue.TestKit;

namespace RaftQueue.Client.Tests.Values;

/// <summary>Nests random values in random types. RAFTQUEUE_SEED replays a run.</summary>
public sealed class ValuePropertyTests
{
    private static readonly Gen<Sample> Leaves = Gen.OneOf(
        Any<bool>(),
        Any<int?>(),
        Any<decimal>(),
        Any<Guid>(),
        Any<DateTime>(),
        Any<DateTimeOffset>(),
        Any<TimeSpan>(),
        Any<DayOfWeek>(),
        Any<string>(),
        Any<double>(double.IsFinite),
        Any<float>(float.IsFinite),
        Any<BigInteger>(_ => false),
        Any<Complex>(_ => false),
        Gen.Choose(0, int.MaxValue).Select(number => Leaf(long.MaxValue - number)),
        Gen.Choose(0, int.MaxValue).Select(number => Leaf(UInt128.MaxValue - (uint)number)),
        Gen.Choose(0, 3_000_000).Select(day => Leaf(DateOnly.FromDayNumber(day))),
        Gen.Choose(0, 255).Select(number => Leaf((byte)number)),
        Gen.Choose(0xD000, 0xE000).Select(code => Leaf((char)code, !char.IsSurrogate((char)code))),
        Gen.Choose(0, 4).Select(length => Leaf("😀𝄞"[..length], length % 2 == 0))
    );

    [Fact]
    public void AValueReturnsEqualOrIsRejected()
    {
        ulong seed = Environment.GetEnvironmentVariable("RAFTQUEUE_SEED") is { Length: > 0 } text
            ? ulong.Parse(text, CultureInfo.InvariantCulture)
            : (ulong)System.Random.Shared.Next();
        Gen<Sample> samples = Gen.OneOf(Leaves, Nest(Leaves), Nest(Nest(Leaves)), Nest(Nest(Nest(Leaves))));
        string replay =
            $"RAFTQUEUE_SEED={seed} RAFTQUEUE_TEST_FACTOR={TestRuns.Times(1)} dotnet test -c Release "
            + $"tests/RaftQueue.Client.Tests --filter {nameof(ValuePropertyTests)}";
        Config config = Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(300)).WithReplay(seed, 1).WithQuietOnSuccess(true);
        if (Record.Exception(() => Prop.ForAll(samples.ToArbitrary(), sample => sample.Check()).Check(config)) is { } failure)
            Assert.Fail($"Replay: {replay}\n{failure.Message}");
    }

    private static Gen<Sample> Nest(Gen<Sample> inner) =>
        inner.SelectMany(sample => Gen.Elements(sample.Containers())).Select(create => create());

    private static Gen<Sample> Any<T>(Func<T, bool>? isSupported = null) =>
        ArbMap.Default.GeneratorFor<T>().Select(value => Leaf(value, isSupported?.Invoke(value) ?? true));

    private static Sample Leaf<T>(T value, bool isSupported = true) =>
        new Sample<T>(value, copy => Assert.Equal(value, copy), isSupported);

    private abstract class Sample
    {
        public abstract Func<Sample>[] Containers();

        public abstract void Check();
    }

    /// <param name="isSupported">Whether the documentation promises that the value is not rejected.</param>
    private sealed class Sample<T>(T value, Action<T> assertEqual, bool isSupported) : Sample
    {
        public override Func<Sample>[] Containers() =>
            [
                () => In(new Envelope<T>(value), copy => copy.Content),
                () => In(new WithField<T> { Content = value }, copy => copy.Content),
                () => In(new ImmutableClass<T>(value), copy => copy.Content),
                () => In(WithIncludedSetter<T>.Of(value), copy => copy.Content),
                () => In(new WithPopulatedList<T> { Content = { value } }, copy => copy.Content.Single()),
                () => In(new { Content = value }, copy => copy.Content),
                () => In((1, value), copy => copy.value),
                () => In((1, 2, 3, 4, 5, 6, 7, value), copy => copy.value),
                () => In(Tuple.Create(value), copy => copy.Item1),
                () => In(KeyValuePair.Create(1, value), copy => copy.Value),
                () => In(new[] { value }, copy => copy.Single()),
                () => In<IReadOnlyList<T>>([value], copy => copy.Single()),
                () => In<HashSet<T>>([value], copy => copy.Single()),
                () => In<ImmutableArray<T>>([value], copy => copy.Single()),
                () => In(new Dictionary<int, T> { [7] = value }, copy => copy[7]),
                () =>
                    In(
                        new Queue<T[]>([
                            [value],
                            [],
                        ]),
                        copy => copy.Peek().Single()
                    ),
                () =>
                    In(
                        new Stack<T[]>([
                            [],
                            [value],
                        ]),
                        copy => copy.Peek().Single(),
                        works: false
                    ),
                () => In(WithPrivateSetter<T>.Of(value), copy => copy.Content, works: false),
                () => In(WithPrivateField<T>.Of(value), copy => copy.Content, works: false),
                () => In(new WithInternalProperty<T>(1) { Content = value }, copy => copy.Content, works: false),
                () => In(new ReadOnlyStruct<T>(value), copy => copy.Content, works: false),
                () => In(new WithGetOnlyList<T> { Content = { value } }, copy => copy.Content.Single(), works: false),
                () => In<Payment>(new CardPayment<T>(1, value), copy => ((CardPayment<T>)copy).Content, works: false),
            ];

        public override void Check()
        {
            JsonText json = default;
            Exception? error = Record.Exception(() => json = JsonText.From(value));
            if (error is null)
                assertEqual(json.To<T>()!);
            else
                Assert.True(error is NotSupportedException && !isSupported, error.ToString());
        }

        public override string ToString() => $"{typeof(T)}: {value}";

        private Sample<TOuter> In<TOuter>(TOuter outer, Func<TOuter, T?> content, bool works = true) =>
            new(outer, copy => assertEqual(content(copy)!), isSupported && works);
    }
}
