using Google.Protobuf;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Translation;

/// <summary>
/// Converts etcd's watch requests into the store's queries, and the store's events into etcd's responses.
/// </summary>
internal static class WatchTranslation
{
    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    /// <summary>Converts a request to create a watch. An empty key stands for the smallest possible key.</summary>
    public static WatchQuery Query(Wire.WatchCreateRequest request) =>
        new(new KeyRange((request.Key.IsEmpty ? Zero : request.Key).Memory, request.RangeEnd.Memory))
        {
            From = new Revision(request.StartRevision),
            IncludePuts = !request.Filters.Contains(Wire.WatchCreateRequest.Types.FilterType.Noput),
            IncludeDeletes = !request.Filters.Contains(Wire.WatchCreateRequest.Types.FilterType.Nodelete),
            IncludePrevious = request.PrevKv,
            IncludeProgress = request.ProgressNotify,
        };

    /// <summary>
    /// Returns whether no key can be in the request's range. An end of one zero byte means that the range has no end.
    /// </summary>
    public static bool IsEmpty(Wire.WatchCreateRequest request)
    {
        ReadOnlySpan<byte> end = request.RangeEnd.Span;
        bool isBounded = end.Length > 1 || (end.Length == 1 && end[0] != 0);
        return isBounded && (request.Key.IsEmpty ? Zero : request.Key).Span.SequenceCompareTo(end) >= 0;
    }

    /// <summary>
    /// Returns the index after the last event that has the same revision as the event at <paramref name="from"/>.
    /// </summary>
    public static int EndOfRevision(IReadOnlyList<WatchEvent> events, int from)
    {
        int end = from + 1;
        while (end < events.Count && events[end].KeyValue.ModRevision == events[from].KeyValue.ModRevision)
        {
            end++;
        }

        return end;
    }

    public static void Fill(Wire.WatchResponse response, IReadOnlyList<WatchEvent> events, int from, int to)
    {
        response.Events.Capacity = to - from;
        for (int i = from; i < to; i++)
        {
            response.Events.Add(Event(events[i]));
        }
    }

    /// <summary>
    /// Splits a response that exceeds the message limit into parts, with <c>fragment</c> set on all but the last. An
    /// event is never split, so one that is too large goes alone.
    /// </summary>
    public static IEnumerable<Wire.WatchResponse> Fragments(Wire.WatchResponse response, int maxBytes)
    {
        if (response.Events.Count < 2 || response.CalculateSize() < maxBytes)
        {
            yield return response;
            yield break;
        }

        for (int next = 0; next < response.Events.Count; )
        {
            Wire.WatchResponse part = new()
            {
                Header = response.Header,
                WatchId = response.WatchId,
                Fragment = true,
            };
            int bytes = part.CalculateSize();
            while (next < response.Events.Count)
            {
                int size = response.Events[next].CalculateSize();
                bytes += 1 + CodedOutputStream.ComputeLengthSize(size) + size;
                if (bytes >= maxBytes && part.Events.Count > 0)
                {
                    break;
                }

                part.Events.Add(response.Events[next++]);
            }

            part.Fragment = next < response.Events.Count;
            yield return part;
        }
    }

    /// <summary>Converts one event. As in etcd, the pair of a delete has only the key and the revision.</summary>
    public static Wire.Event Event(WatchEvent change)
    {
        Wire.Event said = change.Kind switch
        {
            WatchEventKind.Put => new Wire.Event
            {
                Type = Wire.Event.Types.EventType.Put,
                Kv = ResponseTranslation.Pair(change.KeyValue),
            },
            WatchEventKind.Delete => new Wire.Event
            {
                Type = Wire.Event.Types.EventType.Delete,
                Kv = new Wire.KeyValue
                {
                    Key = UnsafeByteOperations.UnsafeWrap(change.KeyValue.Key),
                    ModRevision = change.KeyValue.ModRevision.Number,
                },
            },
            _ => throw new ArgumentOutOfRangeException(nameof(change)),
        };
        if (change.Previous is { } previous)
        {
            said.PrevKv = ResponseTranslation.Pair(previous);
        }

        return said;
    }
}
