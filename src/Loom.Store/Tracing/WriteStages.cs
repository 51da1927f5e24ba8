namespace Loom.Administration;

/// <summary>
/// The stages of a write on the member where it was made, in their order. They add up to
/// <see cref="WriteReport.Duration"/>. A stage that the write did not wait for is zero.
/// </summary>
/// <param name="Election">Until the member found the leader under which the write was committed.</param>
/// <param name="Queue">Until the member sent it to the leader, or appended it as the leader.</param>
/// <param name="Forward">To the leader and back: until its entry was in the member's log.</param>
/// <param name="Commit">Until the member knew that a quorum has it on disk. <see cref="WriteReport.Members"/> has the
/// disks and links behind this stage.</param>
/// <param name="Flush">Until the member's own disk had it, where that was slower than the quorum.</param>
/// <param name="Apply">Until the member had applied it.</param>
public sealed record WriteStages(
    TimeSpan Election,
    TimeSpan Queue,
    TimeSpan Forward,
    TimeSpan Commit,
    TimeSpan Flush,
    TimeSpan Apply
);
