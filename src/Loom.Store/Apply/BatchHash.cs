using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// Computes the XxHash128 of an entry's changes and its outcome, which must be the same on every replica. Raft chains
/// these hashes into the apply hash, which replicas compare to find one that has diverged (rule S5).
/// </summary>
internal sealed class BatchHash
{
    private readonly XxHash128 hash = new();
    private readonly WireWriter rest = new();

    public void Begin() => hash.Reset();

    /// <summary>
    /// Adds a record that the log entry has written to the entry's hash. It takes the record's own hash from
    /// <paramref name="mark"/>, which covers the record and its revision.
    /// </summary>
    public void Add(in RecordMark mark)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, mark.Hash);
        hash.Append(bytes);
    }

    /// <summary>Adds all changes of the entry that are not records, and returns the finished hash.</summary>
    /// <param name="batch">The entry's changes. Its records must have been passed to <see cref="Add"/>.</param>
    /// <param name="outcome">The entry's outcome.</param>
    public UInt128 End(WriteBatch batch, in Outcome outcome)
    {
        rest.Clear();
        batch.Alarms?.Encode(rest);
        if (batch.Auth is { } auth)
        {
            rest.Bytes(auth.Encode());
        }

        if (batch.Indexes.Catalog is not null)
        {
            CatalogCodec.Write(rest, [.. batch.Indexes.Changed], [.. batch.Indexes.ChangedShapes]);
        }

        batch.Import?.Encode(rest);
        foreach (ref readonly LeaseChange change in batch.Leases)
        {
            AllLeases.Encode(change.Lease, rest);
            rest.Bool(change.Ends);
            if (change.Lease.Traits != LeaseTraits.None)
            {
                rest.Byte((byte)change.Lease.Traits);
            }

            if (change.Lease.Deadline != 0)
            {
                rest.Int64(change.Lease.Deadline);
            }

            if (change.Lease.Owner is { } owner)
            {
                rest.Bytes(Encoding.UTF8.GetBytes(owner));
            }
        }

        rest.Int64(batch.CompactTo ?? -1);
        rest.Int32(outcome.Code);
        rest.Int32(outcome.Branch);
        rest.Int64(outcome.Revision);
        rest.Int64(outcome.Extra);
        hash.Append(rest.Written);
        return hash.GetCurrentHashAsUInt128();
    }
}
