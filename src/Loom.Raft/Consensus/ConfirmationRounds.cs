namespace Loom.Raft.Consensus;

/// <summary>
/// Numbers the rounds of heartbeats by which a leader proves that it still leads, and remembers when each was sent.
/// </summary>
/// <remarks>
/// A round is <i>confirmed</i> once a quorum has responded to it or to a later one. Read indexes, check-quorum and
/// cluster time all rest on that. The numbers never start again within a process, not even in a new term.
/// </remarks>
internal sealed class ConfirmationRounds
{
    private const int MaxRemembered = 256;

    private readonly long[] sentAt = new long[MaxRemembered];

    /// <summary>The number of the newest round of heartbeats that was sent.</summary>
    public long Sent { get; private set; }

    /// <summary>
    /// The number of the newest round of heartbeats that a quorum has responded to. At the start of a term, it is the
    /// number before the term's first round.
    /// </summary>
    public long Confirmed { get; private set; }

    public long LastSentAt => sentAt[Sent % MaxRemembered];

    public bool AllConfirmed => Confirmed >= Sent;

    /// <summary>
    /// Starts the first round of heartbeats in a term. Responses to the rounds of earlier terms confirm nothing from
    /// now on.
    /// </summary>
    public void Begin(long now)
    {
        Start(now);
        Confirmed = Sent - 1;
    }

    public long Start(long now)
    {
        Sent++;
        sentAt[Sent % MaxRemembered] = now;
        return Sent;
    }

    /// <summary>
    /// Notes that a quorum has responded to a round of heartbeats, and returns whether that round was unconfirmed until
    /// now.
    /// </summary>
    public bool Confirm(long round)
    {
        if (round <= Confirmed)
        {
            return false;
        }

        Confirmed = Math.Min(round, Sent);
        return true;
    }

    /// <summary>
    /// Returns the time since a round of heartbeats was sent, in ns, or -1 if that round is unknown or too old.
    /// </summary>
    public long Age(long round, long now) =>
        round <= 0 || round > Sent || Sent - round >= MaxRemembered ? -1 : now - sentAt[round % MaxRemembered];
}
