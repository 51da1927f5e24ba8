using System.Diagnostics;

namespace Loom.Raft.Proposals;

/// <summary>
/// The proposals of this process that have a number and are not settled, found by that number (decision 0004, P1): a
/// window of <c>capacity</c> from the floor.
/// Invariants: every number below <see cref="Floor"/> is settled; the number at the floor is not (or floor = next);
/// next ≤ floor + capacity.
/// </summary>
internal sealed class PendingProposals(int capacity)
{
    private readonly Pending?[] ring = new Pending?[capacity];

    public long Floor { get; private set; } = 1;

    public long Next { get; private set; } = 1;

    /// <summary>The window has so many free numbers.</summary>
    public bool Fits(int count) => Next + count - Floor <= ring.Length;

    /// <summary>Gives the proposal the next number for each of its writes. It is found by the first one, which is returned.</summary>
    public long Add(Pending pending)
    {
        Debug.Assert(Fits(pending.Count), "the window is full (P1)");
        ring[Slot(Next)] = pending;
        Next += pending.Count;
        return Next - pending.Count;
    }

    /// <summary>The unsettled proposal with this number, or null.</summary>
    public Pending? Find(long number) => number >= Floor && number < Next ? ring[Slot(number)] : null;

    /// <summary>The outcome of this number is known for good: it falls under the floor with all below it.</summary>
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
    /// Empties the window without settling: the numbers are not used again. For the end of a session.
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
