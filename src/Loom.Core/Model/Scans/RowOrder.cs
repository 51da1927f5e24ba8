namespace Loom.Core.Model;

/// <summary>One key of a sort.</summary>
internal sealed record SortKey(Term Term, bool IsDescending = false);

/// <summary>The place of a record or a group in the order of a query. A cursor holds one.</summary>
/// <param name="Values">The value of each sort key.</param>
/// <param name="Id">The id of the record, which breaks ties.</param>
internal sealed record RowPlace(Scalar[] Values, byte[] Id);

/// <summary>The order of a query's results. No two records tie in it, so it is the same with every index.</summary>
/// <param name="Keys">The sort keys, the most important first.</param>
/// <param name="IsIdDescending">Whether ties are in the reverse order of the records' keys.</param>
internal sealed record RowOrder(SortKey[] Keys, bool IsIdDescending = false) : IComparer<RowPlace>
{
    /// <summary>The order of the records' keys.</summary>
    public static RowOrder OfKeys { get; } = new([]);

    /// <summary>Returns whether the arithmetic of a sort key can fail.</summary>
    public bool MayFail() => Array.Exists(Keys, static key => FailingTerms.MayFail(key.Term));

    /// <summary>Returns whether an order and its places, which any caller may have sent, have all that a comparison needs.</summary>
    /// <remarks>A member that the JSON lacks is null, whatever its type says.</remarks>
    public bool IsCompleteWith(params RowPlace?[] places) =>
        Keys is { Length: <= ScanRequest.MaxColumns }
        && Array.TrueForAll(Keys, static key => Term.IsComplete(key?.Term))
        && Array.TrueForAll(places, place =>
            place is null || (place.Id is not null && place.Values?.Length == Keys.Length)
        );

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
