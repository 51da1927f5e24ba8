using System.Buffers.Binary;
using Loom.Raft;

namespace Loom.Store.State;

/// <summary>
/// All leases at one moment, as a checkpoint, a snapshot or a list holds them. It never changes. The keys of the leases
/// are not here: each record names its lease.
/// Ascending by (expiry, id), so that equal tables have equal bytes:
/// <code>
///   0 u8 format = 2 | 1 u32 count | u16 owners, then the names of the owners, ascending: u16 length, UTF-8
/// per lease: i64 id | i64 granted seconds | i64 expiry in cluster time, ns | u16 place of its owner among
/// them, from 1; 0: none
/// </code>
/// Little-endian, without a checksum of its own: <see cref="State.MachineState"/> says who guards it.
/// </summary>
internal sealed class AllLeases
{
    private const string Part = "The table of leases";
    private const byte Format = 2;
    private const int HeaderBytes = 5;
    private const int LeaseBytes = 24;
    private const int EntryBytes = LeaseBytes + LeaseOwners.PlaceBytes;

    private readonly IReadOnlyList<Lease>[] pages;
    private LeaseOwners? owners;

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

    public int EncodedBytes => HeaderBytes + Owners.EncodedBytes + (Count * EntryBytes);

    // Gathered when they are written down, and not while the applier waits.
    private LeaseOwners Owners => owners ??= LeaseOwners.Of(InOrder);

    /// <param name="pages">In order, and none of them empty. Nothing may change them any more.</param>
    /// <param name="count">How many leases there are in all.</param>
    public static AllLeases InPages(IReadOnlyList<Lease>[] pages, int count) => new(pages, count);

    public void Encode(Span<byte> bytes)
    {
        LeaseOwners owners = Owners;
        bytes[0] = Format;
        BinaryPrimitives.WriteInt32LittleEndian(bytes[1..], Count);
        Span<byte> rest = bytes[HeaderBytes..];
        owners.Encode(rest);
        rest = rest[owners.EncodedBytes..];
        foreach (Lease lease in InOrder)
        {
            Encode(lease, rest);
            owners.EncodePlace(lease.Owner, rest[LeaseBytes..]);
            rest = rest[EntryBytes..];
        }
    }

    /// <summary>24 bytes, without the owner.</summary>
    public static void Encode(in Lease lease, Span<byte> place)
    {
        BinaryPrimitives.WriteInt64LittleEndian(place, lease.Id);
        BinaryPrimitives.WriteInt64LittleEndian(place[8..], lease.GrantedSeconds);
        BinaryPrimitives.WriteInt64LittleEndian(place[16..], lease.Expiry);
    }

    /// <exception cref="RaftException">CannotOpen: a newer version wrote it. Corruption: it is damaged.</exception>
    public static AllLeases Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            throw Damaged($"{bytes.Length} bytes");
        }

        if (bytes[0] != Format)
        {
            throw StateErrors.OtherFormat(Part, bytes[0], $"{Format}");
        }

        uint count = BinaryPrimitives.ReadUInt32LittleEndian(bytes[1..]);
        ReadOnlySpan<byte> rest = bytes[HeaderBytes..];
        LeaseOwners owners = LeaseOwners.Decode(ref rest);
        if (count > LeaseTable.MaxLeases || rest.Length != count * EntryBytes)
        {
            throw Damaged($"{count} leases in {bytes.Length} bytes");
        }

        Lease[] leases = new Lease[count];
        for (int i = 0; i < leases.Length; i++)
        {
            ReadOnlySpan<byte> place = rest.Slice(i * EntryBytes, EntryBytes);
            leases[i] = new Lease(
                BinaryPrimitives.ReadInt64LittleEndian(place),
                BinaryPrimitives.ReadInt64LittleEndian(place[8..]),
                BinaryPrimitives.ReadInt64LittleEndian(place[16..]),
                owners.At(place[LeaseBytes..])
            );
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

    internal static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);
}
