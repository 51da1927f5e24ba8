using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Encrypts or decrypts the segments of one backup. After our own preamble, the format is the STREAM construction, laid
/// out as Tink's AES256_GCM_HKDF_1MB, with the preamble as associated data (docs/contribute/data-files.md).
/// <code>
///  0 u32 magic "LMBE" | 4 u16 format = 1 | 6 u16 zero | 8 key id, 8 bytes | 16 u32 CRC-32C of bytes 0 to 15
/// 20 u8 = 40 | 21 salt, 32 bytes | 53 nonce prefix, 7 bytes
/// 60 segments: ciphertext | tag, 16 bytes
/// </code>
/// A nonce holds the number of its segment, and whether it is the last. So no segment can be moved or left out.
/// </summary>
internal sealed class SegmentCipher : IDisposable
{
    public const int PreambleBytes = 20;
    public const int HeadBytes = PreambleBytes + SchemeHeaderBytes;
    public const int KeyBytes = 32;
    public const int KeyIdBytes = 8;
    public const int TagBytes = 16;
    public const int SegmentBytes = 1 << 20;

    private const ushort Format = 1;
    private const int SaltBytes = 32;
    private const int PrefixBytes = 7;
    private const int SchemeHeaderBytes = 1 + SaltBytes + PrefixBytes;

    private readonly AesGcm aes;
    private readonly byte[] nonce = new byte[12];
    private uint number;

    /// <summary>
    /// Creates the cipher for one backup file, from an encryption key and the salt in that file's header.
    /// </summary>
    /// <param name="key">A key from a key file. Each backup derives its own key from it.</param>
    /// <param name="head">The first <see cref="HeadBytes"/> bytes of the file.</param>
    public SegmentCipher(ReadOnlySpan<byte> key, ReadOnlySpan<byte> head)
    {
        Span<byte> derived = stackalloc byte[KeyBytes];
        ReadOnlySpan<byte> salt = head.Slice(PreambleBytes + 1, SaltBytes);
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, derived, salt, info: head[..PreambleBytes]);
        aes = new AesGcm(derived, TagBytes);
        CryptographicOperations.ZeroMemory(derived);
        head[(HeadBytes - PrefixBytes)..HeadBytes].CopyTo(nonce);
    }

    public static ReadOnlySpan<byte> Magic => "LMBE"u8;

    /// <summary>
    /// The max size in bytes of the next encrypted segment of the backup, with its authentication tag. The first
    /// segment is shorter, because the encryption scheme's header counts as part of it.
    /// </summary>
    public int NextBytes => number == 0 ? SegmentBytes - SchemeHeaderBytes : SegmentBytes;

    /// <summary>
    /// Returns the header for a new encrypted backup file, with the id of its key, a random salt and a random nonce
    /// prefix.
    /// </summary>
    public static byte[] NewHead(string keyId)
    {
        byte[] head = new byte[HeadBytes];
        Magic.CopyTo(head);
        BinaryPrimitives.WriteUInt16LittleEndian(head.AsSpan(4), Format);
        Convert.FromHexString(keyId).CopyTo(head, 8);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(16), Crc32C.Continue(0, head.AsSpan(0, 16)));
        head[PreambleBytes] = SchemeHeaderBytes;
        RandomNumberGenerator.Fill(head.AsSpan(PreambleBytes + 1));
        return head;
    }

    /// <summary>
    /// Returns the id of the encryption key from the header of an encrypted backup. It verifies the header's checksum,
    /// so that a damaged id is not mistaken for the id of another key.
    /// </summary>
    /// <exception cref="RaftException">Corruption: the head is damaged. CannotOpen: a newer version made the
    /// file.</exception>
    public static string KeyIdOf(ReadOnlySpan<byte> head)
    {
        if (head.Length < HeadBytes)
        {
            throw BackupFormat.Damaged(head.Length, "it ends too early");
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(head[16..]) != Crc32C.Continue(0, head[..16]))
        {
            throw BackupFormat.Damaged(16, "its checksum does not match");
        }

        if (BinaryPrimitives.ReadUInt16LittleEndian(head[4..]) is not Format and var format)
        {
            throw Raft.Model.OtherVersion.OfFormat("The encryption of the backup", format, Format);
        }

        return head[PreambleBytes] == SchemeHeaderBytes
            ? Convert.ToHexStringLower(head.Slice(8, KeyIdBytes))
            : throw BackupFormat.Damaged(PreambleBytes, "its header has a wrong length");
    }

    /// <summary>Encrypts the next segment in place. Its last <see cref="TagBytes"/> become the tag.</summary>
    public void Encrypt(Span<byte> segment, bool isLast)
    {
        Span<byte> text = segment[..^TagBytes];
        aes.Encrypt(Nonce(isLast), text, text, segment[^TagBytes..]);

        // A nonce must never repeat.
        number = checked(number + 1);
    }

    /// <summary>
    /// Decrypts the next segment into <paramref name="text"/>. Returns false if the bytes are not the authentic next
    /// segment, and the text then holds nothing.
    /// </summary>
    public bool TryDecrypt(ReadOnlySpan<byte> segment, bool isLast, Span<byte> text)
    {
        try
        {
            aes.Decrypt(Nonce(isLast), segment[..^TagBytes], segment[^TagBytes..], text[..(segment.Length - TagBytes)]);
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }

        number = checked(number + 1);
        return true;
    }

    public void Dispose() => aes.Dispose();

    private byte[] Nonce(bool isLast)
    {
        BinaryPrimitives.WriteUInt32BigEndian(nonce.AsSpan(PrefixBytes), number);
        nonce[^1] = isLast ? (byte)1 : (byte)0;
        return nonce;
    }
}
