namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// The leader's list of the entries that must reach each holder of a read lease before they commit (G9). Where leases
/// cover the whole state, those are all entries. Where they have a scope, those are the configurations, and the writes
/// that may change the scope.
/// </summary>
internal sealed class AwaitedEntries(CoreState state)
{
    /// <summary>Ascending. Some holder lacks each of these entries, so none is committed, and P5 bounds their number.</summary>
    private readonly List<long> indexes = [];

    /// <summary>The test of a command. It is null while no lease is out, and while leases cover the whole state.</summary>
    private Predicate<Entry>? mayChangeScope;

    /// <summary>Leases are out, and they cover only a part of the state.</summary>
    public bool HasScope => mayChangeScope is not null;

    /// <summary>
    /// The first lease is granted. All leases keep this scope until the last one has ended, because no lease is granted
    /// under a later configuration before that (G5).
    /// </summary>
    public void Begin()
    {
        string text = state.Quorum.Configuration.ReadLeaseScope;
        mayChangeScope = text.Length == 0 ? null : state.Options.LeaseScopeTest?.Invoke(text);
    }

    /// <summary>No lease is out any more, so the leader need not look into entries.</summary>
    public void End()
    {
        mayChangeScope = null;
        indexes.Clear();
    }

    /// <summary>The leader has appended these entries, and has not sent them yet.</summary>
    public void Note(ReadOnlySpan<Entry> entries)
    {
        if (mayChangeScope is null)
        {
            return;
        }

        foreach (ref readonly Entry entry in entries)
        {
            if (IsAwaited(entry, mayChangeScope))
            {
                indexes.Add(entry.Index);
            }
        }
    }

    /// <summary>Returns the last index that may commit while a holder has received the log only up to this index.</summary>
    public long LimitFor(long received)
    {
        if (mayChangeScope is null)
        {
            return received;
        }

        int next = CountUpTo(received);
        return next < indexes.Count ? indexes[next] - 1 : state.Log.LastIndex;
    }

    /// <summary>Forgets the entries up to this index, which each holder has received.</summary>
    public void ForgetUpTo(long index) => indexes.RemoveRange(0, CountUpTo(index));

    /// <summary>The other kinds of entries open a session or do nothing, and no read sees either.</summary>
    private static bool IsAwaited(in Entry entry, Predicate<Entry> mayChangeScope) =>
        entry.Kind switch
        {
            EntryKind.Command => mayChangeScope(entry),
            EntryKind.Configuration => true,
            _ => false,
        };

    private int CountUpTo(long index)
    {
        int found = indexes.BinarySearch(index);
        return found < 0 ? ~found : found + 1;
    }
}
