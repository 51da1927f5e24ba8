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
        /// <summary>No write with this sequence number has been seen in the session yet.</summary>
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

    /// <summary>
    /// The number of the session's writes that are tracked here, whether their outcome is known yet or not.
    /// </summary>
    public int Count { get; private set; }

    /// <summary>
    /// Raises the lowest sequence number that the session may still retry (<see cref="Floor"/>), and forgets the
    /// outcomes of the writes below it.
    /// </summary>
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
    /// Returns whether the session's write with this sequence number is unknown, being applied or done, and its outcome
    /// if it is done. A number outside the tracked range counts as unknown (<c>Empty</c>).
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

    /// <summary>
    /// Stores the state and the outcome of the session's write with this sequence number, which must be one of the
    /// 1,024 from <see cref="Floor"/> on.
    /// </summary>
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

    /// <summary>
    /// The first sequence number for which the arrays have no room yet. No write from there on has been recorded.
    /// </summary>
    public long End => Floor + states.Length;
}
