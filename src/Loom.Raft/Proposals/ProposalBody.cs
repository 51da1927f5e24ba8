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
    /// How often this observer had moved on to another history, as after a restore, when the write was made. A later
    /// history refuses the write (rule H3). It is null if any history may take the write.
    /// </summary>
    public int? History { get; init; }

    public ReadOnlyMemory<byte> Payload => Envelope.Payload(Bytes);
}
