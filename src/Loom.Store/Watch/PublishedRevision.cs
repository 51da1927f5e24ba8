using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>One change as an event for watchers. All watchers share the same object.</summary>
internal sealed class PublishedEvent(WatchEvent plain)
{
    private WatchEvent? withPrevious;

    public WatchEvent Plain => plain;

    public ReadOnlySpan<byte> Key => plain.KeyValue.Key.Span;

    public long Bytes => Overhead + plain.KeyValue.Key.Length + plain.KeyValue.Value.Length;

    /// <summary>
    /// The event with the previous pair, once a watch has read that pair. Null as well if the pair is too large to be
    /// kept here.
    /// </summary>
    public WatchEvent? WithPrevious
    {
        get => Volatile.Read(ref withPrevious);
        set => Volatile.Write(ref withPrevious, value);
    }

    /// <summary>The bytes that an event's objects take, besides its key and value.</summary>
    public const int Overhead = 192;

    /// <summary>Decodes a record into an event, which refers to the record's bytes without copying them.</summary>
    public static PublishedEvent Read(RecordKey at, ReadOnlyMemory<byte> record) =>
        new(
            new WatchEvent(
                RecordCodec.IsTombstone(record.Span) ? WatchEventKind.Delete : WatchEventKind.Put,
                RecordCodec.Read(at, record)
            )
        );
}

/// <summary>Everything that one revision changed, in the order of its transaction.</summary>
internal sealed class PublishedRevision(long revision, PublishedEvent[] events)
{
    public long Revision => revision;

    public PublishedEvent[] Events => events;

    public long Bytes { get; } = BytesOf(events);

    public static long BytesOf(ReadOnlySpan<PublishedEvent> events)
    {
        long bytes = 0;
        foreach (PublishedEvent change in events)
        {
            bytes += change.Bytes;
        }

        return bytes;
    }
}
