using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Testing.Storage;

/// <summary>
/// The twin of the FASTER store for the simulator and for tests: same contract, nothing on a disk.
/// </summary>
/// <param name="beginCheckpoint">Keeps what shall survive this store. Null: it takes no checkpoints.</param>
internal sealed class MemoryRecordStore(
    Func<MemoryRecordStore, StoredState, Action<Exception?>, bool>? beginCheckpoint = null
) : IRecordStore
{
    private readonly Lock gate = new();
    private readonly SortedDictionary<RecordKey, byte[]> records = [];
    private long size;
    private bool closed;

    /// <summary>Records that are there.</summary>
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

    /// <summary>Called before many are read.</summary>
    public Action? Reading { get; set; }

    /// <summary>Called before each is appended.</summary>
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
                // The same record again is a replay; another one under the same revision means that apply is not a
                // function of the log (T4).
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

    /// <summary>All records as they are now, in revision order.</summary>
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
