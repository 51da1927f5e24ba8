using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Proposals;

/// <summary>How far a proposal has got on its way into the log.</summary>
internal enum PendingState : byte
{
    /// <summary>
    /// The proposal has no id yet. It waits for a free sequence number in this process's session, or for a session to
    /// be opened.
    /// </summary>
    Waiting,

    /// <summary>
    /// The proposal has its id, and is queued until the <see cref="Forwarder"/> next sends proposals to the leader.
    /// </summary>
    Ready,

    /// <summary>
    /// The proposal was refused before the append. It is retried at <see cref="Pending.RetryAt"/>, or when the leader
    /// changes.
    /// </summary>
    Backoff,

    /// <summary>The proposal was sent to the leader, and no receipt has come yet.</summary>
    Forwarded,

    /// <summary>
    /// The leader has appended the proposal. Nothing is to be done until the log shows whether that entry commits.
    /// </summary>
    Appended,

    /// <summary>The proposal was applied here, or is certain never to be applied.</summary>
    Settled,
}

/// <summary>
/// One try to get a proposal into the log. Its index and term are 0 until the leader's receipt names them.
/// </summary>
internal readonly record struct Attempt(ulong Tag, long Index, long Term)
{
    public bool HasReceipt => Term != 0;
}

/// <summary>One proposal that is not settled yet, with the attempts that could still get it applied.</summary>
/// <remarks>
/// An attempt is <i>open</i> until it is refused before the append, or superseded by another committed entry. A caller
/// may be told <c>NotApplied</c> only if its proposal has no open attempt (rule P3).
/// </remarks>
internal sealed class Pending
{
    /// <summary>
    /// The max number of attempts to get this proposal into the log that are tracked one by one while they may still
    /// commit. An older one is forgotten, and sets <see cref="lost"/>.
    /// </summary>
    private const int MaxAttempts = 4;

    /// <summary>
    /// The newest attempt to get this proposal into the log. Its tag is 0 if that attempt can no longer commit, or none
    /// was made.
    /// </summary>
    private Attempt current;

    /// <summary>The older attempts to get this proposal into the log that may still commit, oldest first.</summary>
    private List<Attempt>? earlier;

    /// <summary>
    /// True if an attempt to get this proposal into the log was forgotten while it could still commit. That counts as
    /// possible for good, so a caller may be told <c>Unknown</c> needlessly, but never <c>NotApplied</c> wrongly.
    /// </summary>
    private bool lost;

    public required EntryKind Kind { get; init; }

    public required ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>
    /// The caller's request, or null once the caller has its result. The proposal may still have to be settled after
    /// that (rule P1).
    /// </summary>
    public ProposalRequest? Request { get; set; }

    /// <summary>
    /// The number of writes that share this proposal. They have consecutive sequences, starting with that of
    /// <see cref="Id"/> (rule P7).
    /// </summary>
    public int Count { get; init; } = 1;

    public ProposalId Id { get; set; }

    /// <summary>
    /// True if the proposal belongs to the session of a remote client. The client retries by itself, so this replica
    /// follows the proposal only while the call waits (rule P6).
    /// </summary>
    public bool IsOfClient { get; init; }

    /// <summary>
    /// The body of the proposal's entry: a header with its id, and the payload. Every retry carries these same bytes,
    /// unless a write of a shared entry is withdrawn.
    /// </summary>
    public ReadOnlyMemory<byte> Body { get; set; }

    public PendingState State { get; set; }

    /// <summary>The time at which the proposal was last forwarded, in ns.</summary>
    public long SentAt { get; set; }

    /// <summary>The member to which the proposal was last forwarded.</summary>
    public MemberId SentTo { get; set; }

    /// <summary>The time at which the backoff after a refusal ends, in ns.</summary>
    public long RetryAt { get; set; }

    /// <summary>
    /// The index at which the leader has appended this proposal in its newest attempt. It is 0 until that is known.
    /// </summary>
    public long Index => current.Index;

    /// <summary>
    /// True if this proposal can no longer be applied without a retry, because no copy of it is in a log that may
    /// commit it, or on its way to one.
    /// </summary>
    public bool NoOpenAttempt => current.Tag == 0 && !lost && (earlier is null || earlier.Count == 0);

    /// <summary>
    /// Throws if the body no longer matches its checksum, which stops this replica (rule L10). No intact copy exists
    /// for a retry, and memory that has changed one write cannot be trusted with the next. A proposal that has no body
    /// yet passes.
    /// </summary>
    public void ThrowIfDamaged()
    {
        if (!Body.IsEmpty && !Envelope.Verify(Kind, Body.Span, out string problem))
        {
            throw new RaftException(
                RaftErrorCode.Failed,
                $"A write was damaged in the memory of this process ({problem}). The damaged bytes were not applied. Check the memory of this machine, and start the process again."
            );
        }
    }

    /// <summary>
    /// Starts another attempt to get this proposal into the log, which the leader's response names by
    /// <paramref name="tag"/>. Returns the tag of an older attempt that was forgotten to make room, or 0.
    /// </summary>
    public ulong Begin(ulong tag)
    {
        ulong forgotten = 0;
        if (current.Tag != 0)
        {
            earlier ??= new List<Attempt>(MaxAttempts);
            if (earlier.Count == MaxAttempts - 1)
            {
                forgotten = earlier[0].Tag;
                earlier.RemoveAt(0);
                lost = true;
            }

            earlier.Add(current);
        }

        current = new Attempt(tag, 0, 0);
        return forgotten;
    }

    /// <summary>
    /// Records the index and term at which the leader has appended this proposal in the attempt with this tag, and
    /// returns whether it is the newest attempt.
    /// </summary>
    public bool Receipt(ulong tag, long index, long term)
    {
        if (current.Tag == tag)
        {
            current = new Attempt(tag, index, term);
            return true;
        }

        for (int i = 0; earlier is not null && i < earlier.Count; i++)
        {
            if (earlier[i].Tag == tag)
            {
                earlier[i] = new Attempt(tag, index, term);
            }
        }

        return false;
    }

    /// <summary>
    /// Records the index and term at which this member's own core has appended this proposal in its newest attempt.
    /// </summary>
    public void ReceiptForNewest(long index, long term) => current = new Attempt(current.Tag, index, term);

    /// <summary>
    /// Records that the newest attempt to get this proposal into the log can never commit, because this member's own
    /// core has refused it before the append.
    /// </summary>
    public void RefuseNewest() => current = default;

    /// <summary>
    /// Records that the leader has refused the attempt with this tag before the append, so that it can never commit.
    /// Returns whether it was the newest attempt.
    /// </summary>
    public bool Refused(ulong tag)
    {
        if (current.Tag == tag)
        {
            current = default;
            return true;
        }

        earlier?.RemoveAll(a => a.Tag == tag);
        return false;
    }

    /// <summary>
    /// Forgets those attempts to get this proposal into the log that can never be applied, now that an entry of
    /// <paramref name="term"/> is committed at <paramref name="index"/> (rule P3).
    /// </summary>
    /// <remarks>
    /// <para>An attempt with a receipt is superseded in each of these cases:</para>
    /// <list type="bullet">
    /// <item>Its index is at most <paramref name="applied"/>. If it had been applied there, the proposal would be
    /// settled by now. This test needs no log, so it also works when a snapshot has skipped the index, or the entry has
    /// left the log.</item>
    /// <item>It lies at the committed index or after it, and has an older term. Terms never decrease along a
    /// log.</item>
    /// <item>It lies before the committed index, and <paramref name="log"/> has another term there. That may even be an
    /// older term: a later leader may commit an entry of term 7 where an attempt of term 8 had been.</item>
    /// </list>
    /// </remarks>
    /// <returns>True if the newest attempt was closed.</returns>
    public bool Supersede(long index, long term, ILogTerms? log = null, long applied = 0)
    {
        bool IsOver(in Attempt attempt)
        {
            if (attempt.Tag == 0 || !attempt.HasReceipt)
            {
                return false;
            }

            if (attempt.Index <= applied)
            {
                return true;
            }

            if (attempt.Index >= index)
            {
                return attempt.Term < term;
            }

            return log is not null && attempt.Index >= log.BaseIndex && log.TermAt(attempt.Index) != attempt.Term;
        }

        earlier?.RemoveAll(a => IsOver(a));
        if (!IsOver(current))
        {
            return false;
        }

        current = default;
        return true;
    }

    /// <summary>
    /// Removes from <paramref name="forget"/> the tag of each attempt to send this proposal that the leader has not
    /// acknowledged.
    /// </summary>
    public void ForgetTags(Dictionary<ulong, Pending> forget)
    {
        if (current.Tag != 0 && !current.HasReceipt)
        {
            forget.Remove(current.Tag);
        }

        for (int i = 0; earlier is not null && i < earlier.Count; i++)
        {
            if (!earlier[i].HasReceipt)
            {
                forget.Remove(earlier[i].Tag);
            }
        }
    }
}
