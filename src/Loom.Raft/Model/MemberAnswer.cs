namespace Loom.Raft;

/// <summary>What one member said to a question of <c>MemberQuestions</c>.</summary>
/// <param name="Member">The member that was asked.</param>
/// <param name="Bytes">Its answer, at most 1 MiB. Empty if there is a <paramref name="Problem"/>.</param>
/// <param name="RoundTrip">From sending the question to receiving the answer. It includes the member's work, but not the
/// making of a connection. Zero if there is a <paramref name="Problem"/>.</param>
/// <param name="Problem">Null if the member answered. Else a sentence that says why it did not.</param>
public sealed record MemberAnswer(Member Member, ReadOnlyMemory<byte> Bytes, TimeSpan RoundTrip, string? Problem);
