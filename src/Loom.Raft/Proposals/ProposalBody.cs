namespace Loom.Raft.Proposals;

/// <summary>
/// A payload with room for its envelope in front. The array becomes the body of the entry, so the proposer copies
/// nothing. For the same reason, it may be proposed only once.
/// </summary>
internal readonly struct ProposalBody
{
    public ProposalBody(ReadOnlySpan<byte> payload)
    {
        Bytes = GC.AllocateUninitializedArray<byte>(Envelope.HeaderBytes + payload.Length);
        payload.CopyTo(Bytes.AsSpan(Envelope.HeaderBytes));
    }

    /// <summary>
    /// The envelope's header and then the payload. The header's bytes are undefined until <see cref="Envelope.Seal"/>
    /// writes them.
    /// </summary>
    public byte[] Bytes { get; }

    /// <summary>
    /// How often this observer had replaced its state because the cluster was restored or had lost entries, when the
    /// write was made. If that happens again, the write is refused (rule H3). It is null if the write may be applied
    /// all the same.
    /// </summary>
    public int? History { get; init; }

    public ReadOnlyMemory<byte> Payload => Envelope.Payload(Bytes);
}
