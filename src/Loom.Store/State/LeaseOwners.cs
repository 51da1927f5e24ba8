using System.Buffers.Binary;
using System.Text;
using Loom.Store.Model;

namespace Loom.Store.State;

/// <summary>
/// The owners of a table of leases, each name once, ascending, as <see cref="AllLeases"/> writes them down.
/// </summary>
internal sealed class LeaseOwners
{
    /// <summary>Bytes per lease that name its owner.</summary>
    public const int PlaceBytes = 2;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly string[] names;

    private LeaseOwners(string[] names) => this.names = names;

    public int EncodedBytes => 2 + names.Sum(name => 2 + Utf8.GetByteCount(name));

    public static LeaseOwners Of(IEnumerable<Lease> leases)
    {
        SortedSet<string> found = new(StringComparer.Ordinal);
        foreach (Lease lease in leases)
        {
            if (lease.Owner is { } owner)
            {
                found.Add(owner);
            }
        }

        return new([.. found]);
    }

    public void Encode(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, checked((ushort)names.Length));
        bytes = bytes[2..];
        foreach (string name in names)
        {
            int length = Utf8.GetBytes(name, bytes[2..]);
            BinaryPrimitives.WriteUInt16LittleEndian(bytes, checked((ushort)length));
            bytes = bytes[(2 + length)..];
        }
    }

    public void EncodePlace(string? owner, Span<byte> bytes) =>
        BinaryPrimitives.WriteUInt16LittleEndian(
            bytes,
            owner is null ? (ushort)0 : checked((ushort)(1 + Array.BinarySearch(names, owner, StringComparer.Ordinal)))
        );

    /// <summary>Takes them from the beginning of the bytes.</summary>
    public static LeaseOwners Decode(ref ReadOnlySpan<byte> bytes)
    {
        string[] names = new string[Length(ref bytes)];
        if (names.Length > LeaseTable.MaxOwners)
        {
            throw AllLeases.Damaged($"{names.Length} owners");
        }

        for (int i = 0; i < names.Length; i++)
        {
            names[i] = Name(ref bytes);
            if (i > 0 && string.CompareOrdinal(names[i - 1], names[i]) >= 0)
            {
                throw AllLeases.Damaged("owners out of order");
            }
        }

        return new(names);
    }

    /// <summary>The owner whose place these bytes name.</summary>
    public string? At(ReadOnlySpan<byte> place)
    {
        int at = BinaryPrimitives.ReadUInt16LittleEndian(place);
        return at == 0 ? null
            : at <= names.Length ? names[at - 1]
            : throw AllLeases.Damaged($"owner {at} of {names.Length}");
    }

    private static int Length(ref ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < 2)
        {
            throw AllLeases.Damaged("it ends early");
        }

        int length = BinaryPrimitives.ReadUInt16LittleEndian(bytes);
        bytes = bytes[2..];
        return length;
    }

    private static string Name(ref ReadOnlySpan<byte> bytes)
    {
        int length = Length(ref bytes);
        if (length is 0 or > AuthLimits.MaxNameBytes || length > bytes.Length)
        {
            throw AllLeases.Damaged($"a name of {length} bytes");
        }

        try
        {
            string name = Utf8.GetString(bytes[..length]);
            bytes = bytes[length..];
            return name;
        }
        catch (DecoderFallbackException)
        {
            throw AllLeases.Damaged("a name that is not text");
        }
    }
}
