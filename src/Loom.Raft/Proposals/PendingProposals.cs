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

    /// <summary>The lowest sequence that is not settled.</summary>
    public long Floor { get; private set; } = 1;

    /// <summary>The sequence that the next write will get.</summary>
    public long Next { get; private set; } = 1;

    /// <summary>Returns whether the window has <paramref name="count"/> free sequences.</summary>
    public bool Fits(int count) => Next + count - Floor <= ring.Length;

    /// <summary>
    /// Gives each write of a proposal the next sequence. Returns the first of them, by which the proposal is found.
    /// </summary>
    public long Add(Pending pending)
    {
        Debug.Assert(Fits(pending.Count), "the window is full (P1)");
        ring[Slot(Next)] = pending;
        Next += pending.Count;
        return Next - pending.Count;
    }

    /// <summary>Returns the unsettled proposal whose first sequence is this one, or null.</summary>
    public Pending? Find(long number) => number >= Floor && number < Next ? ring[Slot(number)] : null;

    /// <summary>
    /// Removes a proposal whose outcome is final, and raises the floor to the oldest one that remains.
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
