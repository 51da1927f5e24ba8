namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// The leader's list of the entries that must reach each holder of a read lease before they commit (rule G9).
/// </summary>
/// <remarks>
/// If leases cover the whole state, all entries must, and no list is needed. If leases have a <i>scope</i>, such as
/// some key prefixes, only configurations and the writes that may change that scope must.
/// </remarks>
internal sealed class AwaitedEntries(CoreState state)
{
    /// <summary>
    /// The indexes of the entries that must reach each holder of a read lease, and that some holder still lacks,
    /// ascending. None of them is committed, so the limit on uncommitted entries bounds the list (rule P5).
    /// The list is used only if the leases cover some prefixes. If they cover all keys, every entry must reach the
    /// holders, and the list stays empty.
    /// </summary>
    private readonly List<long> indexes = [];

    /// <summary>
    /// Tests whether a command may change the part of the state that read leases cover. It is null while no lease is
    /// granted, and while leases cover the whole state.
    /// </summary>
    private Predicate<Entry>? mayChangeScope;

    /// <summary>True if read leases are granted, and they cover only a part of the state.</summary>
    public bool HasScope => mayChangeScope is not null;

    /// <summary>
    /// Adopts the scope of read leases (the part of the state that they cover) from the configuration in force, when
    /// the first lease is granted. That scope holds until the last lease has ended, because no lease is granted under a
    /// later configuration before then (rule G5).
    /// </summary>
    public void Begin()
    {
        string text = state.Quorum.Configuration.ReadLeaseScope;
        mayChangeScope = text.Length == 0 ? null : state.Options.LeaseScopeTest?.Invoke(text);
    }

    /// <summary>
    /// Stops checking which entries the holders of read leases must receive, because the last lease has ended.
    /// </summary>
    public void End()
    {
        mayChangeScope = null;
        indexes.Clear();
    }

    /// <summary>
    /// Remembers which of the newly appended entries must reach each holder of a read lease before they commit, because
    /// such a member serves linearizable reads without asking the leader. Call it before the leader sends them.
    /// </summary>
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

    /// <summary>
    /// Returns the last index that may commit while the holder of a read lease has received the log only up to this
    /// index.
    /// </summary>
    public long LimitFor(long received)
    {
        if (mayChangeScope is null)
        {
            return received;
        }

        int next = CountUpTo(received);
        return next < indexes.Count ? indexes[next] - 1 : state.Log.LastIndex;
    }

    /// <summary>Forgets the entries up to this index, which each holder of a read lease has received.</summary>
    public void ForgetUpTo(long index) => indexes.RemoveRange(0, CountUpTo(index));

    /// <summary>
    /// Returns whether an entry must reach the holders of read leases before it commits. An entry that opens a session
    /// or does nothing need not, because no read sees it.
    /// </summary>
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
