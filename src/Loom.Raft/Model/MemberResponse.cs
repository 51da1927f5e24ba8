namespace Loom.Raft;

/// <summary>The response of one member to a request of <c>MemberRpc</c>, or the reason why there is none.</summary>
/// <param name="Member">The member that was asked.</param>
/// <param name="Bytes">The response, at most 72 MiB. It is empty if there is a <paramref name="Problem"/>.</param>
/// <param name="RoundTrip">The time from sending the request to receiving the response. It includes the member's work,
/// but not the time to connect. It is zero if there is a <paramref name="Problem"/>.</param>
/// <param name="Problem">A sentence that says why the member did not respond, or null if it did.</param>
internal sealed record MemberResponse(Member Member, ReadOnlyMemory<byte> Bytes, TimeSpan RoundTrip, string? Problem);
