using System.Text;
using Loom.Raft;
using Loom.Store.Model;

namespace Loom.Store.State;

/// <summary>
/// All leases at one moment, as a checkpoint, a snapshot or a list holds them. It never changes. The keys of the leases
/// are not here: each record names its lease.
/// Ascending by (expiry, id), so that equal tables have equal bytes:
/// <code>
///   0 u8 format = 2 | 1 u32 count | u16 owners, then the names of the owners, ascending: u16 length, UTF-8
/// per lease: i64 id | i64 granted seconds | i64 expiry in cluster time, ns | u16 place of its owner among
/// them, from 1; 0: none. Its two highest bits are the lease's traits
/// </code>
/// Little-endian, without a checksum of its own: <see cref="State.MachineState"/> says who guards it.
/// </summary>
internal sealed class AllLeases
{
    private const string Part = "The table of leases";
    private const byte Format = 2;
    private const int HeaderBytes = 7;
    private const int EntryBytes = 26;

    // The place of an owner needs 14 bits.
    private const int TraitsShift = 14;

    private readonly IReadOnlyList<Lease>[] pages;
    private string[]? owners;

    /// <param name="leases">In order; given over.</param>
    public AllLeases(Lease[] leases)
        : this([leases], leases.Length) { }

    private AllLeases(IReadOnlyList<Lease>[] pages, int count)
    {
        this.pages = pages;
        Count = count;
    }

    public static AllLeases Empty { get; } = new([]);

    public int Count { get; }

    /// <summary>The one due next first.</summary>
    public IEnumerable<Lease> InOrder => pages.SelectMany(static page => page);

    /// <summary>When the next one is due, in cluster time; long.MaxValue: there is none.</summary>
    public long NextExpiry => Count > 0 ? pages[0][0].Expiry : long.MaxValue;

    public int EncodedBytes =>
        HeaderBytes + Owners.Sum(name => 2 + Encoding.UTF8.GetByteCount(name)) + (Count * EntryBytes);

    // Gathered when they are written down, and not while the applier waits.
    private string[] Owners =>
        owners ??= [.. InOrder.Select(lease => lease.Owner).OfType<string>().Distinct().Order(StringComparer.Ordinal)];

    /// <param name="pages">In order, and none of them empty. Nothing may change them any more.</param>
    /// <param name="count">How many leases there are in all.</param>
    public static AllLeases InPages(IReadOnlyList<Lease>[] pages, int count) => new(pages, count);

    public void Encode(WireWriter writer)
    {
        string[] names = Owners;
        writer.Byte(Format);
        writer.Int32(Count);
        writer.UInt16(names.Length);
        Array.ForEach(names, writer.ShortText);
        foreach (Lease lease in InOrder)
        {
            Encode(lease, writer);
            int place = lease.Owner is null ? 0 : 1 + Array.BinarySearch(names, lease.Owner, StringComparer.Ordinal);
            writer.UInt16(place | ((int)lease.Traits << TraitsShift));
        }
    }

    /// <summary>Without the owner and the traits.</summary>
    public static void Encode(in Lease lease, WireWriter writer)
    {
        writer.Int64(lease.Id);
        writer.Int64(lease.GrantedSeconds);
        writer.Int64(lease.Expiry);
    }

    /// <exception cref="RaftException">CannotOpen: a newer version wrote it. Corruption: it is damaged.</exception>
    public static AllLeases Decode(ReadOnlySpan<byte> bytes) => StateErrors.Read(Part, bytes, Read);

    private static AllLeases Read(ref WireReader reader)
    {
        StateErrors.RequireFormat(Part, reader.Byte(), Format);
        uint count = reader.UInt32();
        string[] owners = ReadOwners(ref reader);
        if (count > LeaseTable.MaxLeases + LeaseTable.ReservedLeases || reader.Remaining != count * EntryBytes)
        {
            throw Damaged($"{count} leases in {reader.Remaining} bytes");
        }

        Lease[] leases = new Lease[count];
        for (int i = 0; i < leases.Length; i++)
        {
            leases[i] = ReadLease(ref reader, owners);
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

    private static Lease ReadLease(ref WireReader reader, string[] owners)
    {
        Lease lease = new(reader.Int64(), reader.Int64(), reader.Int64());
        int last = reader.UInt16();
        return lease with
        {
            Owner = OwnerAt(last & ((1 << TraitsShift) - 1), owners),
            Traits = (LeaseTraits)(last >> TraitsShift),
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
