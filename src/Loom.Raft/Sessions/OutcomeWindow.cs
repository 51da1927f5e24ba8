namespace Loom.Raft.Sessions;

/// <summary>
/// Holds the outcomes of one session's writes, for the 1,024 sequences from <see cref="Floor"/> on (rule P1).
/// </summary>
/// <remarks>
/// It is a ring buffer that grows only as far as the window is used, because most sessions have few writes in flight.
/// </remarks>
internal sealed class OutcomeWindow
{
    public const int Size = 1024;

    private const int MinSlots = 8;

    private Outcome[] outcomes = [];
    private State[] states = [];

    public enum State : byte
    {
        /// <summary>No write with this sequence has come yet.</summary>
        Empty,

        /// <summary>The write is to be applied, and its outcome is not known yet.</summary>
        Pending,

        /// <summary>The write was applied, and its outcome is kept.</summary>
        Done,
    }

    /// <summary>
    /// The lowest sequence of the window. All lower ones are settled: their outcomes are dropped, and they must never
    /// be applied.
    /// </summary>
    public long Floor { get; private set; }

    /// <summary>The number of sequences that are pending or done.</summary>
    public int Count { get; private set; }

    /// <summary>Raises the floor and forgets what falls below it.</summary>
    public void RaiseFloor(long floor)
    {
        if (floor <= Floor)
        {
            return;
        }

        long end = Math.Min(floor, Floor + states.Length);
        for (long sequence = Floor; sequence < end; sequence++)
        {
            ref State slot = ref states[sequence & (states.Length - 1)];
            if (slot != State.Empty)
            {
                Count--;
            }

            slot = State.Empty;
        }

        Floor = floor;
    }

    /// <summary>
    /// Returns the state of a sequence, and its outcome if it is done. A sequence outside the window is empty.
    /// </summary>
    public State Find(long sequence, out Outcome outcome)
    {
        outcome = default;
        if (sequence < Floor || sequence - Floor >= states.Length)
        {
            return State.Empty;
        }

        long at = sequence & (states.Length - 1);
        outcome = outcomes[at];
        return states[at];
    }

    /// <summary>Stores the state and the outcome of a sequence, which must lie inside the window.</summary>
    public void Set(long sequence, State state, in Outcome outcome)
    {
        if (sequence < Floor || sequence - Floor >= Size)
        {
            throw new ArgumentOutOfRangeException(
                nameof(sequence),
                $"{sequence} is not in the window that begins at {Floor}"
            );
        }

        Grow((int)(sequence - Floor) + 1);
        long at = sequence & (states.Length - 1);
        if (states[at] == State.Empty)
        {
            Count++;
        }

        states[at] = state;
        outcomes[at] = outcome;
    }

    private void Grow(int needed)
    {
        if (needed <= states.Length)
        {
            return;
        }

        int size = MinSlots;
        while (size < needed)
        {
            size *= 2;
        }

        State[] newStates = new State[size];
        Outcome[] newOutcomes = new Outcome[size];
        for (long sequence = Floor; sequence < Floor + states.Length; sequence++)
        {
            newStates[sequence & (size - 1)] = states[sequence & (states.Length - 1)];
            newOutcomes[sequence & (size - 1)] = outcomes[sequence & (states.Length - 1)];
        }

        states = newStates;
        outcomes = newOutcomes;
    }

    /// <summary>The first sequence beyond the allocated slots. All sequences from there on are empty.</summary>
    public long End => Floor + states.Length;
}
