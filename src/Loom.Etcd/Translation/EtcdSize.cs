using Google.Protobuf;
using Loom.AspNetCore.Calls;

namespace Loom.Etcd.Translation;

/// <summary>Measures a write as etcd does, so that both refuse the same ones as too large.</summary>
internal static class EtcdSize
{
    /// <summary>
    /// The bytes that etcd adds to a request before it checks the size, because it measures the Raft entry around the
    /// request. They are a header with a random id of up to 64 bits (4 bytes of tags and lengths, up to 10 for the id),
    /// and the request's tag.
    /// </summary>
    private const int EntryHeaderBytes = 4 + 10 + 1;

    /// <summary>
    /// Returns whether etcd would refuse this write as too large. In half of etcd's members the entry's id is a byte
    /// shorter, so there is one size that is refused here and that some of them accept.
    /// </summary>
    public static bool IsTooLarge(this ApiLimits limits, IMessage request)
    {
        int size = request.CalculateSize();
        return EntryHeaderBytes + CodedOutputStream.ComputeLengthSize(size) + size > limits.MaxRequestBytes;
    }
}
