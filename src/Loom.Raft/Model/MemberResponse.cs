namespace Loom.Raft;

/// <summary>What one member said to a request of <c>MemberRpc</c>.</summary>
/// <param name="Member">The member that was asked.</param>
/// <param name="Bytes">Its response, at most 4 MiB. Empty if there is a <paramref name="Problem"/>.</param>
/// <param name="RoundTrip">From sending the request to receiving the response. It includes the member's work, but not the
/// making of a connection. Zero if there is a <paramref name="Problem"/>.</param>
/// <param name="Problem">Null if the member responded. Else a sentence that says why it did not.</param>
internal sealed record MemberResponse(Member Member, ReadOnlyMemory<byte> Bytes, TimeSpan RoundTrip, string? Problem);
