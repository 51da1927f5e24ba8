namespace Loom.Store.Mvcc;

/// <summary>
/// What the index knows of one version of a key, without reading its record. It knows all fields of the newest version,
/// but not always those of an older one.
/// </summary>
/// <param name="At">The position of the version's record, which for a deleted key is the tombstone.</param>
/// <param name="IsDeleted">True if the version is a tombstone.</param>
/// <param name="Create">The create revision. It is 0 for a tombstone. It is also 0 if the key was deleted after this
/// version, and then only the record has it.</param>
/// <param name="Version">The version number, or 0 in the same cases as <paramref name="Create"/>.</param>
/// <param name="Mark">The record's hash and size, which it adds to the <see cref="StateContent"/>. It is empty for a
/// version that is no longer the newest.</param>
internal readonly record struct KeyHead(
    RecordKey At,
    bool IsDeleted,
    long Create,
    long Version,
    RecordMark Mark = default
)
{
    /// <summary>True if the index knows the create revision and the version number.</summary>
    public bool IsKnown => Version > 0;
}

/// <summary>One version of a key, as <see cref="KeyIndex.Loader"/> takes it.</summary>
internal readonly record struct KeyVersion(RecordKey At, bool IsDeleted, long Create, long Version, RecordMark Mark);

/// <summary>Receives keys in ordinal byte order; the span is valid during the call only.</summary>
internal interface IKeyVisitor
{
    /// <summary>
    /// Receives one key that is live at the revision of the walk, with what the index knows of its version then. Return
    /// false to end the walk.
    /// </summary>
    bool Visit(ReadOnlySpan<byte> key, in KeyHead head);
}

/// <summary>Receives versions in key order, each key's oldest first; the span is valid during the call only.</summary>
internal interface IVersionVisitor
{
    /// <summary>
    /// Receives one version. <paramref name="isNewest"/> is true if the walk has no later version of this key. Return
    /// false to end the walk.
    /// </summary>
    bool Visit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest);
}
