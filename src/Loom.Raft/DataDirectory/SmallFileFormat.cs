using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Writes and checks the header that each small file of a data directory has. All integers are little-endian.
/// <code>
/// u32 magic | u16 version | u16 extra: each kind has its own use for it | u32 CRC-32C of all but itself | body
/// </code>
/// </summary>
/// <param name="magic">The number that identifies the kind of file.</param>
/// <param name="version">The version that is written, and the only one that is read.</param>
/// <param name="remedy">The advice for an operator whose file is damaged.</param>
internal sealed class SmallFileFormat(uint magic, ushort version, string remedy = "")
{
    public const int HeadBytes = 12;

    public static int VersionOf(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]);

    public static int ExtraOf(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt16LittleEndian(bytes[6..]);

    /// <summary>
    /// Returns the bytes of a small file with this body, preceded by the header with its checksum.
    /// <paramref name="extra"/> goes into the header's field of that name.
    /// </summary>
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

    /// <summary>
    /// Checks the header in the bytes of a small file, and decodes the body. <paramref name="decode"/> must read all of
    /// the body.
    /// </summary>
    /// <exception cref="CorruptionException">The file is damaged.</exception>
    /// <exception cref="RaftException">CannotOpen: the file has another format.</exception>
    public T Open<T>(string path, ReadOnlySpan<byte> bytes, WireDecoder<T> decode)
    {
        // Verify the checksum first, so that a flipped bit in the version is reported as damage and not as a newer
        // format.
        if (!IsIntact(bytes))
        {
            throw Damage(path, 0, "its checksum does not match, or it is another kind of file");
        }
        int found = VersionOf(bytes);
        if (found != version)
        {
            throw OtherVersion.OfFormat(path, found, version);
        }
        try
        {
            WireReader reader = new(bytes[HeadBytes..]);
            T value = decode(ref reader);
            reader.End();
            return value;
        }
        catch (InvalidDataException e) when (e.InnerException is RaftException otherVersion)
        {
            throw otherVersion;
        }
        catch (Exception e) when (e is WireException or InvalidDataException)
        {
            throw Damage(path, HeadBytes, e.Message);
        }
    }

    public CorruptionException Damage(string path, long offset, string what) => new(path, offset, what, remedy);
}
