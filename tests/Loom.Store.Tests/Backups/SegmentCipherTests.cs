using System.Security.Cryptography;
using Loom.Raft;
using Loom.Store.Backups;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>The encrypted stream alone, without the checksums of an archive inside it.</summary>
internal sealed class SegmentCipherTests
{
    private const int Head = SegmentCipher.HeadBytes;
    private const int Second = SegmentCipher.PreambleBytes + SegmentCipher.SegmentBytes;
    private const int Third = Second + SegmentCipher.SegmentBytes;
    private const int Fourth = Third + SegmentCipher.SegmentBytes;
    private const string KeyId = "3c997813a3c51e39";

    private static readonly byte[] Key = [.. Enumerable.Range(0, 32).Select(i => (byte)i)];
    private static readonly byte[] Text = Pattern(3_500_000);

    /// <summary>
    /// The hashes come from a second implementation of docs/contribute/data-files.md, in Python with the package
    /// cryptography.
    /// The lengths: nothing, one full segment, one byte more, and three segments.
    /// </summary>
    [TestCase(0, "9a40eb02a5410d23c653f41bd1956e32d3bad88da26e6f822505dcd0e2ff4a7f")]
    [TestCase(1_048_520, "137221e45149a3b3fd7ababea125d43badba2ac2c9579abfbca696d86d0aa794")]
    [TestCase(1_048_521, "f6c0c066376cc1f78ef3a00c792991c0b082b3b101ccb46a64884dc7f0f12f88")]
    [TestCase(2_500_000, "7a9e42b279ba319067612ba0af4bf6c60e04af79a9af6ed628307a7507684dee")]
    public async Task The_bytes_are_those_of_the_documented_format(int length, string hash)
    {
        byte[] head = SegmentCipher.NewHead(KeyId);
        Enumerable.Range(100, 39).Select(i => (byte)i).ToArray().CopyTo(head, 21);

        byte[] file = await EncryptAsync(Text[..length], head);

        Assert.That(Convert.ToHexStringLower(SHA256.HashData(file)), Is.EqualTo(hash));
        Assert.That((await DecryptAsync(file)).AsSpan().SequenceEqual(Text.AsSpan(0, length)));
    }

    [Test]
    public void Each_file_has_a_salt_and_a_nonce_prefix_of_its_own()
    {
        (byte[] one, byte[] other) = (SegmentCipher.NewHead(KeyId), SegmentCipher.NewHead(KeyId));
        Assert.That(one[21..53], Is.Not.EqualTo(other[21..53]));
        Assert.That(one[53..], Is.Not.EqualTo(other[53..]));
    }

    [Test]
    public async Task A_file_that_was_cut_is_refused(
        [Values(10, Head, Head + 5, Head + 99, Second, Third, Third + 1)] int at
    ) => Assert.That(await DamageOfAsync((await EncryptAsync(Text))[..at]), Does.Contain("ends too early"));

    [Test]
    public async Task Segments_that_were_swapped_repeated_left_out_or_taken_from_another_file_are_refused()
    {
        (byte[] file, byte[] other) = (await EncryptAsync(Text), await EncryptAsync(Text));
        string[] damage =
        [
            await DamageOfAsync(Join(file[..Second], file[Third..Fourth], file[Second..Third], file[Fourth..])),
            await DamageOfAsync(Join(file[..Second], file[Third..])),
            await DamageOfAsync(Join(file[..Second], other[Second..Third], file[Third..])),
        ];
        Assert.That(damage, Has.All.Contains($"at offset {Second}: the key is right, but an encrypted segment"));
        Assert.That(await DamageOfAsync(Join(file[..Third], file[Second..])), Does.Contain($"at offset {Third}"));
    }

    [Test]
    public async Task Bytes_behind_the_end_are_refused()
    {
        Assert.That(
            await DamageOfAsync(Join(await EncryptAsync(Text[..1_048_520]), [0])),
            Does.Contain("something follows its end")
        );
        Assert.That(
            await DamageOfAsync(Join(await EncryptAsync(Text[..100]), [0])),
            Does.Contain("last encrypted segment was changed")
        );
    }

    [Test]
    public async Task A_flipped_bit_is_refused_in_the_head_the_text_and_the_tag(
        [Values(4, 6, 9, 17, 20, 30, 55, Head, Head + 115)] int at
    )
    {
        byte[] file = await EncryptAsync(Text[..100]);
        file[at] ^= 1;
        Assert.That(await DamageOfAsync(file), Does.StartWith("The backup is damaged"));
    }

    private static byte[] Pattern(int length)
    {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++)
        {
            bytes[i] = (byte)(i % 251);
        }

        return bytes;
    }

    private static byte[] Join(params byte[][] parts)
    {
        using MemoryStream whole = new();
        Array.ForEach(parts, part => whole.Write(part));
        return whole.ToArray();
    }

    private static async Task<byte[]> EncryptAsync(byte[] text, byte[]? head = null)
    {
        using MemoryStream file = new();
        using EncryptingStream stream = new(file, Key, head ?? SegmentCipher.NewHead(KeyId));
        for (int at = 0; at < text.Length; at += 70_001)
        {
            await stream.WriteAsync(text.AsMemory(at, Math.Min(70_001, text.Length - at)));
        }

        await stream.CompleteAsync(CancellationToken.None);
        return file.ToArray();
    }

    private static async Task<byte[]> DecryptAsync(byte[] file)
    {
        Assert.That(SegmentCipher.KeyIdOf(file), Is.EqualTo(KeyId));
        using DecryptingStream stream = new(new MemoryStream(file[Head..]), new SegmentCipher(Key, file));
        using MemoryStream text = new();
        await stream.CopyToAsync(text);
        return text.ToArray();
    }

    private static async Task<string> DamageOfAsync(byte[] file)
    {
        RaftException exception = (await Assert.ThrowsAsync<RaftException>(() => DecryptAsync(file)))!;
        Assert.That(exception.Code, Is.EqualTo(RaftErrorCode.Corruption));
        return exception.Message;
    }
}
