namespace Loom.Bench.Bank;

/// <summary>What a transfer adds to one account. The three postings of a transfer add up to zero.</summary>
internal readonly record struct Posting(long AccountId, long Amount)
{
    public const int PerTransfer = 3;

    /// <summary>One account pays, one receives, and one takes a fee.</summary>
    private static readonly long[] Amounts = [-52, 50, 2];

    /// <summary>Chooses three different accounts at random, and what each of them gains or loses.</summary>
    /// <returns>The postings in the order of their ids. PostgreSQL locks rows in that order, so it never deadlocks.</returns>
    public static Posting[] RandomTransfer(Contention contention, int records, Random random)
    {
        Span<long> ids = stackalloc long[PerTransfer];
        for (int i = 0; i < ids.Length; i++)
        {
            do
            {
                ids[i] =
                    i < contention.HotPerTransfer
                        ? random.Next(contention.HotAccounts)
                        : random.Next(contention.HotAccounts, records);
            } while (ids[..i].Contains(ids[i]));
        }

        ids.Sort();

        // The roles rotate at random, because a hot account that always paid would run out of money.
        int rotation = random.Next(PerTransfer);
        Posting[] postings = new Posting[PerTransfer];
        for (int i = 0; i < postings.Length; i++)
        {
            postings[i] = new Posting(ids[i], Amounts[(i + rotation) % PerTransfer]);
        }

        return postings;
    }
}
