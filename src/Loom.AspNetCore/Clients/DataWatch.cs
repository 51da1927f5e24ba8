using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Loom.Client.Protos;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Serves one watch of Loom.Client. A quiet watch gets bookmarks, which report the revision that it has reached.
/// Without them the client would resume the watch at the revision of its last event, which compaction may have passed
/// long ago.
/// </summary>
internal static class DataWatch
{
    public static async Task RunAsync(
        ILoomReplica caller,
        CallTicket? ticket,
        WatchRequest request,
        IServerStreamWriter<WatchNews> responses,
        CancellationToken ending
    )
    {
        if (request.HasUnknownFields)
        {
            throw DataDecoding.UnknownField();
        }

        await using LoomWatchStream watches = caller.OpenWatches(ticket?.Watches);
        watches.Add(0, QueryOf(request));
        long told = request.StartRevision - 1;
        await TellAsync(new WatchNews { Revision = told, Bookmark = true });
        WatchBookmarks bookmarks = new(watches);
        while (await bookmarks.WaitToReadAsync(ending))
        {
            if (
                watches.TryRead(out WatchMessage? message)
                && NewsOf(message!) is var news
                && (!news.Bookmark || news.Revision > told)
            )
            {
                await TellAsync(news);
                told = news.Revision;
                if (news.Compacted is not null)
                {
                    return;
                }
            }
        }

        Task TellAsync(WatchNews news)
        {
            news.Position = caller.Lineage() is { Cluster: not 0 } own ? own.Position.ToString() : "";
            return responses.WriteAsync(news, ending);
        }
    }

    private static WatchQuery QueryOf(WatchRequest request) =>
        new(new KeyRange(request.Key.Memory, request.RangeEnd.Memory))
        {
            From = new Revision(request.StartRevision),
            IncludePuts = !request.SkipPuts,
            IncludeDeletes = !request.SkipDeletes,
            IncludePrevious = request.IncludePrevious,
            IncludeProgress = request.IncludeProgress,
        };

    private static WatchNews NewsOf(WatchMessage message)
    {
        if (message.End is WatchCompactedException end)
        {
            return new WatchNews
            {
                Revision = end.CompactRevision.Number,
                Compacted = new Refusal { Code = (int)end.Code, Message = end.Text },
            };
        }

        WatchBatch batch = message.Batch ?? throw message.End!;
        return new WatchNews
        {
            Revision = batch.Revision.Number,
            CurrentRevision = batch.StoreRevision.Number,
            History = batch.IsCatchingUp,
            Bookmark = message.Watch is null,
            Events = { batch.Events.Select(DataReplies.Change) },
        };
    }
}
