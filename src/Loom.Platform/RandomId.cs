namespace Loom.Platform;

/// <summary>
/// Draws random ids and seeds from the operating system. It avoids <c>RandomNumberGenerator</c>, which would load
/// OpenSSL on Linux, although a member without TLS does not need that. Keys and secrets must still come from
/// <c>RandomNumberGenerator</c>.
/// </summary>
internal static class RandomId
{
    /// <summary>Returns 64 random bits.</summary>
    public static ulong Next()
    {
        // Six bits of a GUID are fixed. The XOR combines each of them with a random bit of the other half.
        Span<byte> bytes = stackalloc byte[16];
        _ = Guid.NewGuid().TryWriteBytes(bytes);
        return BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes[8..]);
    }
}
