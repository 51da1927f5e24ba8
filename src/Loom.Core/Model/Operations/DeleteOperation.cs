namespace Loom.LowLevel;

/// <summary>
/// Deletes a range of keys, by itself or as one operation of a <see cref="Transaction"/>. A delete that finds no key
/// adds no revision.
/// </summary>
public sealed record DeleteOperation : Operation
{
    /// <summary>Creates the operation. Its result is a <see cref="DeleteResult"/>.</summary>
    public DeleteOperation(KeyRange range) => Range = range;

    /// <summary>The keys to delete.</summary>
    public KeyRange Range { get; init; }

    /// <summary>Whether the result should have the deleted keys with their values.</summary>
    public bool IncludePrevious { get; init; }

    /// <summary>
    /// The maximum size of the deleted keys and values that the result returns, in bytes. A larger delete is refused
    /// with ResponseTooLarge. The default, 0, sets no limit. Inside a transaction, <see cref="Transaction.MaxBytes"/>
    /// applies instead.
    /// </summary>
    public long MaxBytes { get; init; }
}
