using System.Numerics;
using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A non-cryptographic 64-bit hash that detects accidental differences between pages. It runs four lanes of add, rotate and
/// multiply (each step is a bijection of its lane) and combines them in a finalizer.
/// </summary>
internal static class PageHash
{
    private const ulong First = 0x9FB21C651E98DF25;
    private const ulong Second = 0xD6E8FEB86659FD93;

    /// <summary>Returns the hash of a page. It is never zero, because zero means no page.</summary>
    public static ulong OfPage(ReadOnlySpan<byte> page)
    {
        Invariant.That(page.Length == PageStore.PageSize, "the hashed span is exactly one page");
        return Of(MemoryMarshal.Cast<byte, ulong>(page), 0);
    }

    /// <summary>Returns the nonzero hash of little-endian words, whose number must be a multiple of four.</summary>
    public static ulong Of(ReadOnlySpan<ulong> words, ulong seed)
    {
        ulong a = seed + First,
            b = seed ^ Second,
            c = seed - First,
            d = ~seed;
        for (int i = 0; i + 3 < words.Length; i += 4)
        {
            a = Step(a, words[i]);
            b = Step(b, words[i + 1]);
            c = Step(c, words[i + 2]);
            d = Step(d, words[i + 3]);
        }

        ulong hash = SplitMix64.Mix(a);
        hash = SplitMix64.Mix(hash + b);
        hash = SplitMix64.Mix(hash + c);
        hash = SplitMix64.Mix(hash + d + (ulong)words.Length);
        return hash == 0 ? 1 : hash;
    }

    private static ulong Step(ulong lane, ulong word) => BitOperations.RotateLeft(lane + (word * Second), 31) * First;
}
