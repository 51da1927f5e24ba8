namespace Loom.Raft.Proposals;

/// <summary>
/// A payload with room for its envelope in front. The array becomes the body of the entry, so the proposer copies
/// nothing. It may be proposed once.
/// </summary>
internal readonly struct ProposalBody
{
    public ProposalBody(ReadOnlySpan<byte> payload)
    {
        Bytes = GC.AllocateUninitializedArray<byte>(Envelope.HeaderBytes + payload.Length);
        payload.CopyTo(Bytes.AsSpan(Envelope.HeaderBytes));
    }

    /// <summary>Those of the envelope are undefined until <see cref="Envelope.Seal"/>.</summary>
    public byte[] Bytes { get; }

    /// <summary>How many histories an observer had left when the write was made. Null: any history may take it.</summary>
    public int? History { get; init; }

    public ReadOnlyMemory<byte> Payload => Envelope.Payload(Bytes);
}
