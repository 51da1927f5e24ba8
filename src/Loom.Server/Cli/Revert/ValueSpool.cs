using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Revert;

/// <summary>Keeps the values that a revert brings back in a temporary file.</summary>
/// <remarks>
/// The values may be too many for memory, and the revert's own writes may push them out of the history. They may come
/// from an encrypted backup, so the file is encrypted with a key that only this object has.
/// </remarks>
internal sealed class ValueSpool : IDisposable
{
    private const int TagBytes = 16;

    private readonly AesGcm cipher = new(RandomNumberGenerator.GetBytes(32), TagBytes);
    private readonly FileStream file = ScratchFile.Create(Path.GetTempPath());
    private long end;

    public Place Add(ReadOnlySpan<byte> value)
    {
        Place place = new(end, value.Length);
        byte[] stored = new byte[TagBytes + value.Length];
        cipher.Encrypt(NonceOf(place), value, stored.AsSpan(TagBytes), stored.AsSpan(0, TagBytes));
        RandomAccess.Write(file.SafeFileHandle, stored, end);
        end += stored.Length;
        return place;
    }

    public byte[] Read(Place place)
    {
        byte[] stored = new byte[TagBytes + place.Length];

        // A short read fails the check of the tag.
        _ = RandomAccess.Read(file.SafeFileHandle, stored, place.Offset);
        byte[] value = new byte[place.Length];
        cipher.Decrypt(NonceOf(place), stored.AsSpan(TagBytes), stored.AsSpan(0, TagBytes), value);
        return value;
    }

    public void Dispose()
    {
        file.Dispose();
        cipher.Dispose();
    }

    private static byte[] NonceOf(Place place)
    {
        byte[] nonce = new byte[12];
        BinaryPrimitives.WriteInt64LittleEndian(nonce, place.Offset);
        return nonce;
    }

    /// <summary>Where a value is in the file, and how many bytes the value has.</summary>
    public readonly record struct Place(long Offset, int Length);
}
