namespace Loom.Core.Model;

/// <summary>One result of a query, before an object is made of it.</summary>
/// <remarks>
/// Its content is either the record or some columns. A query that holds many rows keeps only their places, and fetches the
/// content of the few that it returns next.
/// </remarks>
/// <param name="place">Its place in the order.</param>
internal sealed class Row(RowPlace place)
{
    /// <summary>About the memory that a row with a record, or a group, takes beside its bytes and its texts.</summary>
    public const int OverheadBytes = 384;

    /// <summary>The memory of the objects that each row has.</summary>
    private const int PlaceBytes = 168;

    public RowPlace Place => place;

    /// <summary>The stored record, or null.</summary>
    public KeyValue? Record { get; set; }

    /// <summary>The keys and aggregates of a group, or the <see cref="ScanRequest.Columns"/> of a record, or null.</summary>
    public Scalar[]? Columns { get; set; }

    /// <summary>What is known of the record without reading it. A group has the default.</summary>
    public StoredVersion Stored { get; init; }

    /// <summary>Why the filter has no answer for this row. The query throws if it gets as far as this row.</summary>
    public ArithmeticFailure Failure { get; init; }

    public bool HasContent => Record is not null || Columns is not null;

    public long ContentBytes =>
        Record is { } record ? OverheadBytes - PlaceBytes + record.Key.Length + record.Value.Length
        : Columns is { } columns ? MemoryOf(columns)
        : 0;

    public long Bytes => PlaceBytes + place.Id.Length + MemoryOf(place.Values) + ContentBytes;

    /// <summary>Returns about the size of values as text in a request or a response.</summary>
    public static long BytesOf(ReadOnlySpan<Scalar> values)
    {
        long bytes = 0;
        foreach (ref readonly Scalar value in values)
        {
            bytes += 48 + (2L * value.Length);
        }

        return bytes;
    }

    private static long MemoryOf(ReadOnlySpan<Scalar> values)
    {
        long bytes = 0;
        foreach (ref readonly Scalar value in values)
        {
            bytes += value.Kind >= ScalarKind.Text ? 64 + value.Length : 32;
        }

        return bytes;
    }
}

/// <summary>The version of a record from which a row comes.</summary>
/// <param name="Bytes">About its size, which bounds a fetch of several.</param>
/// <param name="Revision">Its mod revision, by which a transaction protects it.</param>
internal readonly record struct StoredVersion(int Bytes, long Revision);
