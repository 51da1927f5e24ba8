using Loom.Core.Model;

namespace Loom;

/// <summary>
/// All changes that one transaction has made to the watched records, as a typed watch delivers them. A single put or
/// delete is a transaction too.
/// </summary>
public sealed record LoomChangeSet<TKey, TValue> : ILoomResult
{
    /// <summary>
    /// The revision of the transaction. When you have handled all <see cref="Changes"/>, a new watch from
    /// <c>Revision.Next</c> continues without a gap and without a repetition.
    /// </summary>
    /// <remarks>
    /// Don't store it for another process: history is compacted, and revisions repeat if a cluster goes back to older
    /// disks. A <see cref="LoomSubscription{TKey, TValue}"/> continues after a restart.
    /// </remarks>
    public required Revision Revision { get; init; }

    /// <summary>The changes of the transaction. There is at least one.</summary>
    public required IReadOnlyList<LoomChange<TKey, TValue>> Changes { get; init; }
}
