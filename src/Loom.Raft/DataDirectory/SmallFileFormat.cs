using System.Buffers.Binary;
using Loom.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The envelope of one kind of small file. All integers are little-endian.
/// <code>
/// u32 magic | u16 version | u16 extra: each kind has its own use for it | u32 CRC-32C of all but itself | body
/// </code>
/// </summary>
/// <param name="magic">Tells the kind.</param>
/// <param name="version">The only one that is read.</param>
/// <param name="remedy">What the operator does about a damaged file.</param>
internal sealed class SmallFileFormat(uint magic, ushort version, string remedy = "")
{
    public const int HeadBytes = 12;

    public static int ExtraOf(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt16LittleEndian(bytes[6..]);

    /// <summary>The whole file.</summary>
    public byte[] Seal(ReadOnlySpan<byte> body, int extra = 0)
    {
        byte[] bytes = [.. new byte[HeadBytes], .. body];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), version);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(6), checked((ushort)extra));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.OfHeader(bytes));
        return bytes;
    }

    public bool IsIntact(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= HeadBytes
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == magic
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) == Crc32C.OfHeader(bytes);

    /// <summary>Checks the envelope, and decodes the body. <paramref name="decode"/> must read all of it.</summary>
    /// <exception cref="CorruptionException">The file is damaged.</exception>
    /// <exception cref="RaftException">CannotOpen: another format.</exception>
    public T Open<T>(string path, ReadOnlySpan<byte> bytes, WireDecoder<T> decode)
    {
        // The checksum comes first: a flipped bit in the version is damage, not a newer format.
        if (!IsIntact(bytes))
        {
            throw Damage(path, 0, "its checksum does not match, or it is another kind of file");
        }
        ushort found = BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]);
        if (found != version)
        {
            throw RaftException.CannotOpen(
                $"{path} has format {found} and this version of Loom reads only {version}, so nothing was changed: start the version that wrote it."
            );
        }
        try
        {
            WireReader reader = new(bytes[HeadBytes..]);
            T value = decode(ref reader);
            reader.End();
            return value;
        }
        catch (Exception e) when (e is WireException or InvalidDataException)
        {
            throw Damage(path, HeadBytes, e.Message);
        }
    }

    public CorruptionException Damage(string path, long offset, string what) => new(path, offset, what, remedy);
}
