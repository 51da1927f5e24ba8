namespace Loom.Store.Mvcc;

/// <summary>Keys that are known by their numbers, for <see cref="KeySort"/>.</summary>
internal interface INumberedKeys : IComparer<int>
{
    ReadOnlySpan<byte> KeyOf(int number);
}

/// <summary>Sorts many keys with few reads of them. Comparing two whole keys costs two cache misses.</summary>
/// <remarks>
/// It sorts by the eight bytes that follow the keys' common prefix, and then each group of ties in the same way. Only what
/// still ties after some rounds is left to the comparer.
/// </remarks>
internal static class KeySort
{
    private const int Rounds = 4;
    private const int FewKeys = 8;

    /// <summary>Sorts the numbers of keys.</summary>
    /// <param name="keys">The keys. Their comparer must order different keys by their bytes.</param>
    /// <param name="numbers">The numbers to sort.</param>
    /// <param name="scratch">Room for one word for each number.</param>
    public static void Run(INumberedKeys keys, Span<int> numbers, Span<ulong> scratch) =>
        Sort(keys, keys.Compare, numbers, scratch[..numbers.Length], Rounds);

    private static void Sort(
        INumberedKeys keys,
        Comparison<int> compare,
        Span<int> numbers,
        Span<ulong> words,
        int rounds
    )
    {
        if (rounds == 0 || numbers.Length < FewKeys)
        {
            numbers.Sort(compare);
            return;
        }

        ReadOnlySpan<byte> common = keys.KeyOf(numbers[0]);
        foreach (int number in numbers)
        {
            common = common[..common.CommonPrefixLength(keys.KeyOf(number))];
        }

        for (int i = 0; i < numbers.Length; i++)
        {
            words[i] = KeyBranch.Discriminator(keys.KeyOf(numbers[i]), common.Length);
        }

        // Keys often arrive in their order.
        if (!Ascends(words))
        {
            words.Sort(numbers);
        }

        for (int from = 0, ties; from < numbers.Length; from += ties)
        {
            ties = CountTies(words[from..]);
            if (ties > 1)
            {
                Sort(keys, compare, numbers.Slice(from, ties), words.Slice(from, ties), rounds - 1);
            }
        }
    }

    private static bool Ascends(ReadOnlySpan<ulong> words)
    {
        int sorted = 1;
        while (sorted < words.Length && words[sorted - 1] <= words[sorted])
        {
            sorted++;
        }

        return sorted == words.Length;
    }

    private static int CountTies(ReadOnlySpan<ulong> words)
    {
        int ties = 1;
        while (ties < words.Length && words[ties] == words[0])
        {
            ties++;
        }

        return ties;
    }
}
