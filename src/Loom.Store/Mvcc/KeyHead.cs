namespace Loom.Store.Mvcc;

/// <summary>
/// What the index knows of a version of a key. Of the newest version it knows everything; of an older one what is said
/// below.
/// </summary>
/// <param name="At">Where its record is; of a deleted key, the tombstone's.</param>
/// <param name="IsDeleted">The version is a tombstone.</param>
/// <param name="Create">Create revision; 0 when deleted, or when the index does not know it: the key was deleted after
/// this version. Then only the record tells.</param>
/// <param name="Version">Version; 0 as with <paramref name="Create"/>.</param>
/// <param name="Mark">What it adds to the content (<see cref="StateContent"/>), and the record's size. Empty for a
/// version that is no longer the newest.</param>
internal readonly record struct KeyHead(
    RecordKey At,
    bool IsDeleted,
    long Create,
    long Version,
    RecordMark Mark = default
)
{
    /// <summary>The index knows the create revision and the version.</summary>
    public bool IsKnown => Version > 0;
}

/// <summary>One version of a key, as <see cref="KeyIndex.Loader"/> takes it.</summary>
internal readonly record struct KeyVersion(RecordKey At, bool IsDeleted, long Create, long Version, RecordMark Mark);

/// <summary>Receives keys in ordinal byte order; the span is valid during the call only.</summary>
internal interface IKeyVisitor
{
    /// <summary>
    /// One key that is live at the revision asked for, and what the index knows of its version then. False ends the
    /// walk.
    /// </summary>
    bool Visit(ReadOnlySpan<byte> key, in KeyHead head);
}

/// <summary>Receives versions in key order, each key's oldest first; the span is valid during the call only.</summary>
internal interface IVersionVisitor
{
    /// <summary>One version; <paramref name="isNewest"/>: the walk has no later one of its key. False ends the walk.</summary>
    bool Visit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest);
}
