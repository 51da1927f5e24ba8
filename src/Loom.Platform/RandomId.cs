namespace Loom.Platform;

/// <summary>
/// Ids and seeds from the system's own source of random bytes. On Linux, <c>RandomNumberGenerator</c> would load
/// OpenSSL, which a member without TLS does not need. Keys and secrets come from that one.
/// </summary>
internal static class RandomId
{
    /// <summary>64 random bits.</summary>
    public static ulong Next()
    {
        // Six bits of a GUID are fixed. Each of them meets a random bit of the other half.
        Span<byte> bytes = stackalloc byte[16];
        _ = Guid.NewGuid().TryWriteBytes(bytes);
        return BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes[8..]);
    }
}
