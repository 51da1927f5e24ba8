using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// XxHash128 of (write batch, outcome), the same on every replica (S5): it links into the apply hash that replicas
/// compare.
/// </summary>
internal sealed class BatchHash
{
    private readonly XxHash128 hash = new();

    public void Begin() => hash.Reset();

    /// <summary>The mark's hash covers the record and its revision.</summary>
    public void Add(in RecordMark mark)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, mark.Hash);
        hash.Append(bytes);
    }

    /// <param name="batch">Its records were added one by one; the rest of it is added here.</param>
    /// <param name="outcome">The outcome.</param>
    public UInt128 End(WriteBatch batch, in Outcome outcome)
    {
        if (batch.Alarms is { } alarms)
        {
            Span<byte> table = stackalloc byte[alarms.EncodedBytes];
            alarms.Encode(table);
            hash.Append(table);
        }

        if (batch.Auth is { } auth)
        {
            hash.Append(auth.Encode());
        }

        if (batch.Import is { } import)
        {
            Span<byte> place = stackalloc byte[ImportState.EncodedBytes];
            import.Encode(place);
            hash.Append(place);
        }

        if (batch.Leases.Length > 0)
        {
            Span<byte> place = stackalloc byte[25];
            foreach (ref readonly LeaseChange change in batch.Leases)
            {
                AllLeases.Encode(change.Lease, place);
                place[24] = change.Ends ? (byte)1 : (byte)0;
                hash.Append(place);
                if (change.Lease.Owner is { } owner)
                {
                    hash.Append(Encoding.UTF8.GetBytes(owner));
                }
            }
        }

        long compactTo = batch.CompactTo ?? -1;
        Span<byte> tail = stackalloc byte[32];
        BinaryPrimitives.WriteInt64LittleEndian(tail, compactTo);
        BinaryPrimitives.WriteInt32LittleEndian(tail[8..], outcome.Code);
        BinaryPrimitives.WriteInt32LittleEndian(tail[12..], outcome.Branch);
        BinaryPrimitives.WriteInt64LittleEndian(tail[16..], outcome.Revision);
        BinaryPrimitives.WriteInt64LittleEndian(tail[24..], outcome.Extra);
        hash.Append(tail);
        return hash.GetCurrentHashAsUInt128();
    }
}
