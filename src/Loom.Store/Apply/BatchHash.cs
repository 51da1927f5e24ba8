using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Loom.Raft;
using Loom.Store.Model;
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
    private readonly WireWriter rest = new();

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
        rest.Clear();
        batch.Alarms?.Encode(rest);
        if (batch.Auth is { } auth)
        {
            rest.Bytes(auth.Encode());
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
