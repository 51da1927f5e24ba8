using Loom.Server.Cli.Data;

namespace Loom.Server.Cli.Revert;

/// <summary>Gives a revert the changes of a store in their order, from the cluster's history or from a backup.</summary>
internal interface IChangeSource
{
    /// <summary>The revision through which the changes have been read.</summary>
    long Revision { get; }

    /// <summary>Returns the changes of a range after <see cref="Revision"/>, in one list for each transaction.</summary>
    /// <param name="range">The keys whose changes are wanted.</param>
    /// <param name="end">Where to stop. The default value means now.</param>
    IAsyncEnumerable<PastChange[]> ReadAsync(KeyRange range, Moment end);
}

/// <summary>One put or delete of a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="After">The key after the change, or null if it was deleted.</param>
internal sealed record PastChange(ReadOnlyMemory<byte> Key, KeyValue? After)
{
    /// <summary>The key before the change. It is null if the key was new, or if <see cref="BeforeAt"/> is set.</summary>
    public KeyValue? Before { get; init; }

    /// <summary>The revision at which the cluster has the key's earlier state, if that is still to be read.</summary>
    public Revision? BeforeAt { get; init; }
}
