using System.Text;
using Loom.Core.Model;
using Loom.Raft;

namespace Loom.Store.State;

/// <summary>
/// An immutable copy of all leases at one moment, for a checkpoint, a snapshot or a listing. It does not have their
/// keys, because each record names its own lease.
/// </summary>
/// <remarks>
/// <para>The leases ascend by expiry and id, so that equal tables have equal bytes:</para>
/// <code>
/// header:  u8 format = 2 | u32 count | u16 owners | the owners' names, ascending, each as u16 length and UTF-8
/// lease:   i64 id | i64 granted seconds | i64 expiry in cluster time, ns | u16 owner and traits
/// </code>
/// <para>Format 3 is written if any lease has a <see cref="Lease.Deadline"/>, which needs feature level 2. It adds that
/// as an i64 to each lease.</para>
/// <para>The u16 has the position of the lease's owner among the names, counted from 1, or 0 for none. Its two
/// highest bits are the traits. The encoding is little-endian, and has no checksum of its own (see
/// <see cref="State.MachineState"/>).</para>
/// </remarks>
internal sealed class AllLeases
{
    private const string Part = "The table of leases";
    private const byte Format = 2;
    private const byte FormatWithDeadlines = 3;
    private const int HeaderBytes = 7;
    private const int EntryBytes = 26;

    // The position of an owner needs 14 bits.
    private const int TraitsShift = 14;

    private readonly IReadOnlyList<Lease>[] pages;
    private string[]? owners;

    /// <summary>Creates the copy from leases that are already in order. It takes the array over.</summary>
    public AllLeases(Lease[] leases)
        : this([leases], leases.Length) { }

    private AllLeases(IReadOnlyList<Lease>[] pages, int count)
    {
        this.pages = pages;
        Count = count;
    }

    public static AllLeases Empty { get; } = new([]);

    public int Count { get; }

    /// <summary>The leases in the order in which they are due.</summary>
    public IEnumerable<Lease> InOrder => pages.SelectMany(static page => page);

    /// <summary>The cluster time at which the next lease is due, or long.MaxValue if there is none.</summary>
    public long NextExpiry => Count > 0 ? pages[0][0].Expiry : long.MaxValue;

    /// <inheritdoc cref="LeaseTable.NextDeadline"/>
    public long NextDeadline =>
        InOrder
            .Select(static lease => lease.Deadline)
            .Where(static date => date != 0)
            .DefaultIfEmpty(long.MaxValue)
            .Min();

    public int EncodedBytes =>
        HeaderBytes + Owners.Sum(name => 2 + Encoding.UTF8.GetByteCount(name)) + (Count * BytesOfEntry(HasDeadlines));

    private bool HasDeadlines => NextDeadline != long.MaxValue;

    // The owners are collected only when the copy is encoded, so that the applier does not wait for it.
    private string[] Owners =>
        owners ??= [.. InOrder.Select(lease => lease.Owner).OfType<string>().Distinct().Order(StringComparer.Ordinal)];

    /// <summary>Creates the copy from pages of leases, without copying them.</summary>
    /// <param name="pages">The pages in order. None may be empty, and none may change afterwards.</param>
    /// <param name="count">The total number of leases.</param>
    public static AllLeases InPages(IReadOnlyList<Lease>[] pages, int count) => new(pages, count);

    public void Encode(WireWriter writer)
    {
        string[] names = Owners;
        bool hasDeadlines = HasDeadlines;
        writer.Byte(hasDeadlines ? FormatWithDeadlines : Format);
        writer.Int32(Count);
        writer.UInt16(names.Length);
        Array.ForEach(names, writer.ShortText);
        foreach (Lease lease in InOrder)
        {
            Encode(lease, writer);
            int place = lease.Owner is null ? 0 : 1 + Array.BinarySearch(names, lease.Owner, StringComparer.Ordinal);
            writer.UInt16(place | ((int)lease.Traits << TraitsShift));
            if (hasDeadlines)
            {
                writer.Int64(lease.Deadline);
            }
        }
    }

    /// <summary>Encodes one lease, without its owner and traits.</summary>
    public static void Encode(in Lease lease, WireWriter writer)
    {
        writer.Int64(lease.Id);
        writer.Int64(lease.GrantedSeconds);
        writer.Int64(lease.Expiry);
    }

    /// <summary>Decodes the leases from a checkpoint or snapshot.</summary>
    /// <exception cref="RaftException">CannotOpen if a newer version wrote them, or Corruption if they are
    /// damaged.</exception>
    public static AllLeases Decode(ReadOnlySpan<byte> bytes) => StateErrors.Read(Part, bytes, Read);

    private static AllLeases Read(ref WireReader reader)
    {
        byte format = reader.Byte();
        if (format is not (Format or FormatWithDeadlines))
        {
            throw Raft.Model.OtherVersion.OfFormat(Part, format, FormatWithDeadlines);
        }

        bool hasDeadlines = format == FormatWithDeadlines;
        uint count = reader.UInt32();
        string[] owners = ReadOwners(ref reader);
        if (
            count > LeaseTable.MaxLeases + LeaseTable.ReservedLeases
            || reader.Remaining != count * BytesOfEntry(hasDeadlines)
        )
        {
            throw Damaged($"{count} leases in {reader.Remaining} bytes");
        }

        Lease[] leases = new Lease[count];
        for (int i = 0; i < leases.Length; i++)
        {
            leases[i] = ReadLease(ref reader, owners, hasDeadlines);
            if (leases[i].Id == 0 || leases[i].GrantedSeconds is < 1 or > Lease.MaxSeconds || leases[i].Expiry < 0)
            {
                throw Damaged($"{leases[i]}");
            }

            if (i > 0 && Lease.ByExpiry.Compare(leases[i - 1], leases[i]) >= 0)
            {
                throw Damaged("leases out of order");
            }
        }

        return new AllLeases(leases);
    }

    private static int BytesOfEntry(bool hasDeadlines) => EntryBytes + (hasDeadlines ? sizeof(long) : 0);

    private static Lease ReadLease(ref WireReader reader, string[] owners, bool hasDeadlines)
    {
        Lease lease = new(reader.Int64(), reader.Int64(), reader.Int64());
        int last = reader.UInt16();
        return lease with
        {
            Owner = OwnerAt(last & ((1 << TraitsShift) - 1), owners),
            Traits = (LeaseTraits)(last >> TraitsShift),
            Deadline = hasDeadlines ? reader.Int64() : 0,
        };
    }

    private static string[] ReadOwners(ref WireReader reader)
    {
        int count = reader.UInt16();
        string[] names = count <= LeaseTable.MaxOwners ? new string[count] : throw Damaged($"{count} owners");
        for (int i = 0; i < count; i++)
        {
            names[i] = AuthStateCodec.ReadName(ref reader);
            if (i > 0 && string.CompareOrdinal(names[i - 1], names[i]) >= 0)
            {
                throw Damaged("owners out of order");
            }
        }

        return names;
    }

    private static string? OwnerAt(int place, string[] owners) =>
        place == 0 ? null
        : place <= owners.Length ? owners[place - 1]
        : throw Damaged($"owner {place} of {owners.Length}");

    internal static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);
}
