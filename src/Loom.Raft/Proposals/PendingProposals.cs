using System.Diagnostics;

namespace Loom.Raft.Proposals;

/// <summary>
/// Hands out the sequence numbers of this process's session, and finds an unsettled proposal by its sequence (rule P1,
/// decision 0004).
/// </summary>
/// <remarks>
/// <para>The sequences in use form a window of at most <paramref name="capacity"/>, because the session table keeps
/// only that many outcomes. Invariants:</para>
/// <list type="bullet">
/// <item>Every sequence below <see cref="Floor"/> is settled.</item>
/// <item>The sequence at the floor is not settled, unless the window is empty and the floor equals
/// <see cref="Next"/>.</item>
/// <item>Next ≤ Floor + capacity.</item>
/// </list>
/// </remarks>
internal sealed class PendingProposals(int capacity)
{
    private readonly Pending?[] ring = new Pending?[capacity];

    /// <summary>The lowest sequence number in this process's session whose write has no final outcome yet.</summary>
    public long Floor { get; private set; } = 1;

    /// <summary>The sequence number that the next write will get in this process's session.</summary>
    public long Next { get; private set; } = 1;

    /// <summary>
    /// Returns whether <paramref name="count"/> more writes may get a sequence number without exceeding the max number
    /// that a session may have in flight.
    /// </summary>
    public bool Fits(int count) => Next + count - Floor <= ring.Length;

    /// <summary>
    /// Gives each write of a proposal the session's next sequence number. Returns the first of them, by which the
    /// proposal is found.
    /// </summary>
    public long Add(Pending pending)
    {
        Debug.Assert(Fits(pending.Count), "the window is full (P1)");
        ring[Slot(Next)] = pending;
        Next += pending.Count;
        return Next - pending.Count;
    }

    /// <summary>
    /// Returns the proposal without a final outcome whose first write has this sequence number, or null.
    /// </summary>
    public Pending? Find(long number) => number >= Floor && number < Next ? ring[Slot(number)] : null;

    /// <summary>
    /// Removes a proposal whose outcome is final, and raises <see cref="Floor"/> to the sequence number of the oldest
    /// one that remains. <paramref name="number"/> is the proposal's first sequence number.
    /// </summary>
    public void Settle(Pending pending, long number)
    {
        Debug.Assert(ReferenceEquals(ring[Slot(number)], pending), "settled once");
        ring[Slot(number)] = null;
        while (Floor < Next && ring[Slot(Floor)] is null)
        {
            Floor++;
        }
    }

    /// <summary>
    /// Moves all proposals to a list without settling them, because their session has ended. Their sequences are not
    /// used again.
    /// </summary>
    public void DrainTo(List<Pending> unsettled)
    {
        for (; Floor < Next; Floor++)
        {
            if (ring[Slot(Floor)] is { } pending)
            {
                unsettled.Add(pending);
                ring[Slot(Floor)] = null;
            }
        }
    }

    private int Slot(long number) => (int)(number % ring.Length);
}
