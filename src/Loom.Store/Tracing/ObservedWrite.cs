using System.Diagnostics;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>A write of this member that is slow, traced or recorded, with what is known of it so far.</summary>
internal sealed class ObservedWrite
{
    private readonly TaskCompletionSource settled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile IReadOnlyList<MemberPart> parts = [];

    /// <summary>What was known when it ended: all but the leader, the stages, the members and the cause.</summary>
    public required WriteReport Known { get; init; }

    public required MemberId Origin { get; init; }

    public required ProposalTimes Times { get; init; }

    /// <summary>Null: the write has no entry that is known.</summary>
    public EntryTimes? Entry { get; init; }

    /// <summary>The span of the write; default: it is not traced.</summary>
    public ActivityContext Span { get; init; }

    /// <summary>One for each member. The collector replaces the list as responses come.</summary>
    public IReadOnlyList<MemberPart> Parts
    {
        get => parts;
        set => parts = value;
    }

    /// <summary>Completes when no member will be asked again.</summary>
    public Task Settled => settled.Task;

    public void Settle() => settled.TrySetResult();
}

/// <summary>What a member has said of a write.</summary>
/// <param name="Member">Who was asked.</param>
/// <param name="Facts">Null: it never responded.</param>
/// <param name="Problem">Why it did not respond to the last request; null: it did.</param>
internal sealed record MemberPart(Member Member, EntryReport? Facts, string? Problem)
{
    /// <summary>How many requests in a row it did not respond to.</summary>
    public int Misses { get; init; }
}
