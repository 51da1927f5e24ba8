namespace Loom.Raft.Sessions;

/// <summary>
/// One open session of the <see cref="SessionTable"/>: who opened it, and the outcomes of its recent writes.
/// </summary>
internal sealed class Session(long id, SessionOwner owner)
{
    /// <summary>The index of the entry that opened the session, so no id is ever used twice.</summary>
    public long Id { get; } = id;

    public SessionOwner Owner { get; } = owner;

    /// <summary>
    /// Stands for the user or the address that a client's session is charged to. It is 0 for the sessions of members
    /// and observers.
    /// </summary>
    public ulong Account { get; init; }

    public OutcomeWindow Window { get; } = new();

    /// <summary>The cluster time of the last entry that named this session, in ns.</summary>
    public long LastUsed { get; set; }

    /// <summary>This session's node in the table's list of sessions by last use.</summary>
    public LinkedListNode<Session> Place => field ??= new(this);
}
