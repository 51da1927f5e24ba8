namespace Loom.Core.Transactions;

// This part serves a query that the store evaluates, and that a MatchCondition protects.
internal sealed partial class TransactionReads
{
    /// <summary>Whether an earlier run of the function has lost against another writer.</summary>
    public bool FollowsLoss { get; init; }

    /// <inheritdoc cref="ReadSet.RoomForMatches"/>
    public int RoomForMatches => Set.RoomForMatches;

    /// <summary>Returns the keys of a range that the function has written before a read, or null if it has deleted a range there.</summary>
    public KeyRange[]? SingleKeysWritten(KeyRange range, ReadPosition at)
    {
        lock (Gate)
        {
            KeyRange?[] keys = Array.ConvertAll(OwnWrites.Within(range, at), WriteList.KeyOf);
            return Array.Exists(keys, static key => key is null) ? null : [.. keys.OfType<KeyRange>().Distinct()];
        }
    }

    /// <inheritdoc cref="ReadSet.TryAddMatches"/>
    public bool TryProtect(Compare others, List<(KeyRange Key, long Revision)> found, KeyRange contended)
    {
        lock (Gate)
        {
            ThrowIfEnded();
            return Set.TryAddMatches(others, found, contended);
        }
    }

    /// <inheritdoc cref="ReadSet.NoteProtected"/>
    public void NoteProtected(KeyValue read)
    {
        lock (Gate)
        {
            Set.NoteProtected(read);
        }
    }
}
