using System.Diagnostics;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>A write of this member that is slow or traced, with what is known of it so far.</summary>
internal sealed class ObservedWrite
{
    private readonly TaskCompletionSource settled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile IReadOnlyList<MemberPart> parts = [];

    /// <summary>
    /// The report as it was known when the write ended. It lacks the leader, the stages, the members and the cause.
    /// </summary>
    public required WriteReport Known { get; init; }

    public required MemberId Origin { get; init; }

    public required ProposalTimes Times { get; init; }

    /// <summary>This member's timings of the write's log entry, or null if no entry is known.</summary>
    public EntryTimes? Entry { get; init; }

    /// <summary>The context of the write's span, or the default value if the write is not traced.</summary>
    public ActivityContext Span { get; init; }

    /// <summary>
    /// What each member has reported about the write. The collector replaces the list as responses arrive.
    /// </summary>
    public IReadOnlyList<MemberPart> Parts
    {
        get => parts;
        set => parts = value;
    }

    /// <summary>A task that completes when no member will be asked about this write again.</summary>
    public Task Settled => settled.Task;

    public void Settle() => settled.TrySetResult();
}

/// <summary>What one member has reported about a write.</summary>
/// <param name="Member">The member that was asked.</param>
/// <param name="Facts">The member's timings, or null if it has never responded.</param>
/// <param name="Problem">Why the member did not respond to the last request, or null if it did.</param>
internal sealed record MemberPart(Member Member, EntryReport? Facts, string? Problem)
{
    /// <summary>
    /// The number of requests in a row for its timings of the write to which this member did not respond.
    /// </summary>
    public int Misses { get; init; }
}
