using System.Text;
using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>One secondary index in the <see cref="Catalog"/>. It is immutable, and the same on every replica.</summary>
/// <param name="Map">The map.</param>
/// <param name="Slot">The number that stands for the index in tails and fill keys. A later index may get it again.</param>
/// <param name="Json">The definition, as its caller has sent it.</param>
/// <param name="Definition">The same definition, parsed.</param>
/// <param name="DefinedAt">The store's revision when the index was defined. Each later version of a record has its values
/// in its tail. In an older tail, the slot belongs to an index that was dropped.</param>
internal sealed record CatalogIndex(MapKeys Map, byte Slot, byte[] Json, IndexDefinition Definition, long DefinedAt)
{
    /// <summary>The length of a <see cref="Problem"/> that always has room, because each index is charged for it.</summary>
    public const int ShortProblemBytes = 128;

    // About the memory of an index without entries, of each of its terms, and of each constant in a term's list.
    private const int IndexBytes = 512;
    private const int TermBytes = 160;
    private const int ConstantBytes = 96;

    // A parsed definition can take twenty times the memory of its JSON.
    private readonly int definitionBytes = (2 * Json.Length) + Definition.Selector.Terms().Sum(BytesOf);

    /// <summary>The user who has defined the index, and against whose share it counts.</summary>
    public required string Owner { get; init; }

    public string Id { get; } = Definition.IdOf(Json);

    public byte[] IdBytes => field ??= Encoding.UTF8.GetBytes(Id);

    /// <summary>The start of the positions of its entries (<see cref="MapKeys"/>).</summary>
    public byte[] EntryPrefix => field ??= Map.EntryPrefix(Id);

    /// <summary>The keys that carry the values of the records which were last put before the index was defined.</summary>
    public KeyRange FillKeys { get; } = Map.FillKeys(Slot);

    /// <summary>The records that the build has not reached yet. It has no meaning once the index is built.</summary>
    public KeyRange Unbuilt { get; init; }

    /// <summary>The first revision at which every record has its entries, or 0 during the build.</summary>
    public long BuiltAt { get; init; }

    public bool IsBuilt => BuiltAt > 0;

    /// <summary>Whether the index is dropped, and holds its slot only until its fill keys are deleted.</summary>
    public bool IsDropped { get; init; }

    /// <inheritdoc cref="StoredIndex.UsedAt"/>
    public long UsedAt { get; init; }

    /// <inheritdoc cref="StoredIndex.VerifiedVersion"/>
    public int VerifiedVersion { get; init; }

    /// <summary>The UTF-8 bytes of <see cref="StoredIndex.Problem"/>, or none.</summary>
    public byte[] Problem { get; init; } = [];

    /// <summary>This replica's entries. It is null once the index is dropped, and in a catalog that was only decoded.</summary>
    public IndexEntries? Entries { get; init; }

    /// <summary>
    /// About the memory of this line of the catalog, which is more than its encoded size. It counts against the quota, the
    /// memory for keys, and its owner's share.
    /// </summary>
    public int Bytes =>
        IndexBytes
        + definitionBytes
        + (4 * Map.Name.Length)
        + (3 * Owner.Length)
        + Math.Max(ShortProblemBytes, Problem.Length)
        + Unbuilt.Start.Length
        + Unbuilt.End.Length;

    public byte[] FillKey(ReadOnlySpan<byte> id) => [.. FillKeys.Start.Span, .. id];

    private static int BytesOf(Term term) =>
        TermBytes + (ConstantBytes * ((term.Values?.Length ?? 0) + (term.Numbers?.Count ?? 0)));
}
