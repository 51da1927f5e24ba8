using Loom.Raft.Transport;

namespace Loom.Raft.Rpc;

/// <summary>A question between members. On the wire: topic | patience in ms u32 | bytes.</summary>
/// <param name="Topic">Chooses the answerer.</param>
/// <param name="Bytes">The answerer's own format.</param>
/// <param name="Patience">How long the asker waits.</param>
internal sealed record Question(string Topic, ReadOnlyMemory<byte> Bytes, TimeSpan Patience)
{
    public const int MaxTopic = 64;
    public const int MaxBytes = 64 * 1024;
    public const int MaxWireBytes = MaxBytes + MaxTopic + 12;

    /// <summary>Less than <see cref="LaneSettings.BulkSilenceLimit"/>, which would end the connection first.</summary>
    public static readonly TimeSpan MaxPatience = TimeSpan.FromSeconds(15);

    public void Encode(WireWriter writer)
    {
        writer.Text(Topic);
        writer.UInt32((uint)Math.Ceiling(Patience.TotalMilliseconds));
        writer.Blob(Bytes.Span);
    }

    /// <exception cref="WireException">Not a question.</exception>
    public static Question Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        string topic = reader.Text(MaxTopic);
        TimeSpan patience = TimeSpan.FromMilliseconds(Math.Min(reader.UInt32(), MaxPatience.TotalMilliseconds));
        byte[] bytes = reader.Blob().ToArray();
        reader.End();
        return new Question(topic, bytes, patience);
    }
}
