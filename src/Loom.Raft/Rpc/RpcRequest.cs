using Loom.Raft.Transport;

namespace Loom.Raft.Rpc;

/// <summary>A request from one member to another. On the wire it is: topic | timeout in ms u32 | bytes.</summary>
/// <param name="Topic">The name that selects the handler.</param>
/// <param name="Bytes">The content, in the handler's own format.</param>
/// <param name="Timeout">How long the caller waits.</param>
internal sealed record RpcRequest(string Topic, ReadOnlyMemory<byte> Bytes, TimeSpan Timeout)
{
    public const int MaxTopic = 64;
    public const int MaxBytes = 4 << 20;
    public const int MaxWireBytes = MaxBytes + MaxTopic + 12;

    /// <summary>
    /// The longest timeout of a request. It is less than <see cref="ChannelSettings.BulkSilenceLimit"/>, which would
    /// otherwise close the connection first.
    /// </summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(15);

    public void Encode(WireWriter writer)
    {
        writer.Text(Topic);
        writer.UInt32((uint)Math.Ceiling(Timeout.TotalMilliseconds));
        writer.Blob(Bytes.Span);
    }

    /// <exception cref="WireException">The bytes are not a valid request.</exception>
    public static RpcRequest Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        string topic = reader.Text(MaxTopic);
        TimeSpan timeout = TimeSpan.FromMilliseconds(Math.Min(reader.UInt32(), MaxTimeout.TotalMilliseconds));
        byte[] bytes = reader.Blob().ToArray();
        reader.End();
        return new RpcRequest(topic, bytes, timeout);
    }
}
