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

    public ReadOnlyMemory<byte> Payload => Envelope.Payload(Bytes);
}
