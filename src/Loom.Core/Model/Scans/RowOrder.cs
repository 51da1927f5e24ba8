namespace Loom.Core.Model;

/// <summary>One key of a sort.</summary>
internal sealed record SortKey(Term Term, bool IsDescending = false);

/// <summary>The place of a record or a group in the order of a query. A cursor holds one.</summary>
/// <param name="Values">The value of each sort key.</param>
/// <param name="Id">The id of the record, which breaks ties.</param>
internal sealed record RowPlace(Scalar[] Values, byte[] Id);

/// <summary>One result of a query, before an object is made of it.</summary>
/// <param name="Place">Its place in the order.</param>
/// <param name="Record">The stored record, or null for a group.</param>
/// <param name="Columns">The keys and aggregates of a group.</param>
internal sealed record Row(RowPlace Place, KeyValue? Record, Scalar[] Columns)
{
    /// <summary>About the memory that a row takes beside its record and its texts.</summary>
    public const int OverheadBytes = 384;

    /// <summary>Why the filter has no answer for this row. The query throws if it gets as far as this row.</summary>
    public ArithmeticFailure Failure { get; init; }

    public long Bytes { get; } =
        OverheadBytes
        + BytesOf(Place.Values)
        + (2L * Place.Id.Length)
        + (Record is null ? 0 : Record.Key.Length + Record.Value.Length);

    /// <summary>Returns about the memory that values take, or their text in a response.</summary>
    public static long BytesOf(ReadOnlySpan<Scalar> values)
    {
        long bytes = 0;
        foreach (ref readonly Scalar value in values)
        {
            bytes += 48 + (2L * value.Length);
        }

        return bytes;
    }
}

/// <summary>The order of a query's results. No two records tie in it, so it is the same with every index.</summary>
/// <param name="Keys">The sort keys, the most important first.</param>
/// <param name="IsIdDescending">Whether ties are in the reverse order of the records' keys.</param>
internal sealed record RowOrder(SortKey[] Keys, bool IsIdDescending = false) : IComparer<RowPlace>
{
    /// <summary>The order of the records' keys.</summary>
    public static RowOrder OfKeys { get; } = new([]);

    /// <summary>Returns whether the arithmetic of a sort key can fail.</summary>
    public bool MayFail() => Array.Exists(Keys, static key => FailingTerms.MayFail(key.Term));

    public RowOrder Reversed() =>
        new(Array.ConvertAll(Keys, key => key with { IsDescending = !key.IsDescending }), !IsIdDescending);

    public int Compare(RowPlace? x, RowPlace? y) => Compare(x!.Values, x.Id, y!);

    public int Compare(ReadOnlySpan<Scalar> values, ReadOnlySpan<byte> id, RowPlace other)
    {
        int byKeys = Compare(values, other.Values, Keys.Length);
        return byKeys != 0 ? byKeys : id.SequenceCompareTo(other.Id) * (IsIdDescending ? -1 : 1);
    }

    /// <summary>Compares the values of the first sort keys.</summary>
    public int Compare(ReadOnlySpan<Scalar> left, ReadOnlySpan<Scalar> right, int count)
    {
        for (int i = 0; i < count; i++)
        {
            if (Scalar.Compare(left[i], right[i]) is not 0 and var sign)
            {
                return Keys[i].IsDescending ? -sign : sign;
            }
        }

        return 0;
    }
}
