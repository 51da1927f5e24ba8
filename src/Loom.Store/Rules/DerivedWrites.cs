using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Stages the writes that maintain the indexes of maps: entries, lists and states. Only the applier uses it.
/// </summary>
/// <remarks>
/// Each write must look up its key, which usually misses the processor's cache. So the writes are gathered first and
/// their keys prefetched together. They are staged in the order of the calls, at the latest by <see cref="Flush"/>.
/// </remarks>
internal sealed class DerivedWrites(StagedView state, KeyIndex index)
{
    /// <summary>
    /// The max number of writes to secondary indexes that are buffered, so that their keys are prefetched together.
    /// With more, prefetched memory would leave the L1 cache before it is used.
    /// </summary>
    private const int MaxGathered = 64;

    private readonly List<Write> gathered = new(MaxGathered);
    private readonly ulong[] hashes = new ulong[MaxGathered];

    private enum WriteKind
    {
        Put,
        PutIfAbsent,
        Delete,
    }

    /// <summary>
    /// Buffers a put of an empty value to a key that belongs to a secondary index. A key that exists gets a new
    /// revision.
    /// </summary>
    public void Put(ReadOnlyMemory<byte> key) => Gather(new(WriteKind.Put, key, default));

    public void PutIfAbsent(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        Gather(new(WriteKind.PutIfAbsent, key, value));

    /// <summary>
    /// Buffers the delete of a key that belongs to a secondary index, which does nothing if the key does not exist.
    /// </summary>
    public void Delete(ReadOnlyMemory<byte> key) => Gather(new(WriteKind.Delete, key, default));

    /// <summary>
    /// Adds all buffered writes to secondary indexes to the changes of the log entry that is being applied.
    /// </summary>
    public void Flush()
    {
        index.Expect(hashes.AsSpan(0, gathered.Count));
        foreach (Write write in gathered)
        {
            Stage(write);
        }

        gathered.Clear();
    }

    /// <summary>Drops the buffered writes to secondary indexes that a refused command has left behind.</summary>
    public void Discard() => gathered.Clear();

    private void Gather(Write write)
    {
        hashes[gathered.Count] = KeyEquality.Hash(write.Key.Span);
        gathered.Add(write);
        if (gathered.Count == MaxGathered)
        {
            Flush();
        }
    }

    private void Stage(Write write)
    {
        if (write.Kind == WriteKind.Delete)
        {
            state.Delete(KeyRange.Single(write.Key));
        }
        else if (!state.TryGetHead(write.Key, out KeyHead head))
        {
            state.Batch.Put(write.Key, write.Value, create: state.Batch.BeginRevision + 1, version: 1, lease: 0);
        }
        else if (write.Kind == WriteKind.Put)
        {
            state.Batch.Put(write.Key, write.Value, head.Create, head.Version + 1, lease: 0);
        }
    }

    private readonly record struct Write(WriteKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);
}
