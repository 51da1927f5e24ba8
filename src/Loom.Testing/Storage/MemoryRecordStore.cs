using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Testing.Storage;

/// <summary>
/// A record store in memory, for the simulator and for tests. It has the same contract as the store that uses FASTER.
/// </summary>
/// <param name="beginCheckpoint">
/// Takes a checkpoint, and so keeps what must survive this object. If it is null, the store takes no checkpoints.
/// </param>
internal sealed class MemoryRecordStore(
    Func<MemoryRecordStore, StoredState, Action<Exception?>, bool>? beginCheckpoint = null
) : IRecordStore
{
    private readonly Lock gate = new();
    private readonly SortedDictionary<RecordKey, byte[]> records = [];
    private long size;
    private bool closed;

    /// <summary>How many records the store has.</summary>
    public int Count
    {
        get
        {
            lock (gate)
            {
                return records.Count;
            }
        }
    }

    /// <summary>How many records were read.</summary>
    public long Reads { get; private set; }

    /// <summary>A hook for tests, which is called before each <see cref="ReadMany"/>.</summary>
    public Action? Reading { get; set; }

    /// <summary>A hook for tests, which is called before each record is appended.</summary>
    public Action? Appending { get; set; }

    public long SizeBytes
    {
        get
        {
            lock (gate)
            {
                return size;
            }
        }
    }

    public void Append(RecordKey key, ReadOnlySpan<byte> record)
    {
        Appending?.Invoke();
        byte[] copy = record.ToArray();
        lock (gate)
        {
            ThrowIfClosed();
            if (records.TryGetValue(key, out byte[]? existing))
            {
                // The same record may come again when the log is replayed. Other bytes under the same revision mean
                // that applying the log is not deterministic (rule T4).
                if (!existing.AsSpan().SequenceEqual(copy))
                {
                    throw new InvalidOperationException(
                        $"record {key.Main}.{key.Sub} was written before with other bytes"
                    );
                }

                return;
            }

            records.Add(key, copy);
            size += copy.Length;
        }
    }

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        lock (gate)
        {
            ThrowIfClosed();
            Reads++;
            bool found = records.TryGetValue(key, out byte[]? bytes);
            record = bytes;
            return found;
        }
    }

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        Reading?.Invoke();
        for (int i = 0; i < keys.Length; i++)
        {
            TryRead(keys[i], out results[i]);
        }
    }

    public bool BeginCheckpoint(Func<StoredState> state, Action<Exception?> completed) =>
        beginCheckpoint?.Invoke(this, state(), completed) ?? false;

    /// <summary>Returns all records as they are now, in the order of their revisions.</summary>
    internal KeyValuePair<RecordKey, byte[]>[] All()
    {
        lock (gate)
        {
            return [.. records];
        }
    }

    public void Remove(RecordKey key)
    {
        lock (gate)
        {
            if (records.Remove(key, out byte[]? bytes))
            {
                size -= bytes.Length;
            }
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            closed = true;
        }
    }

    private void ThrowIfClosed()
    {
        if (closed)
        {
            throw Refusals.Closed();
        }
    }
}
