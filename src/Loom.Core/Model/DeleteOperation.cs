namespace Loom.LowLevel;

/// <summary>Deletes a range of keys. Deleting nothing changes nothing, the revision included.</summary>
/// <param name="Range">The keys.</param>
public sealed record DeleteOperation(KeyRange Range) : Operation
{
    /// <summary>Return the previous pairs.</summary>
    public bool IncludePrevious { get; init; }

    /// <summary>
    /// As <see cref="Transaction.MaxBytes"/>, for the previous pairs. Only for a delete of its own: in a transaction
    /// that one counts.
    /// </summary>
    public long MaxBytes { get; init; }
}
