using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Client.Protos;
using Loom.Store.Model;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// One watch of Loom.Client. A quiet watch gets bookmarks. Without them the client would resume it at the revision of
/// its last event, which compaction may have passed long ago.
/// </summary>
internal static class DataWatch
{
    private static readonly TimeSpan BookmarkInterval = TimeSpan.FromSeconds(2);

    // A reader of the history waits to learn that it has all of it. So the pauses begin short, and double.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromMilliseconds(8);

    public static async Task RunAsync(
        ILoomReplica caller,
        StoreHistory history,
        Wire.WatchCreateRequest request,
        IServerStreamWriter<WatchNews> responses,
        CancellationToken ending
    )
    {
        await using LoomWatchStream watches = caller.OpenWatches();
        watches.Add(0, WatchTranslation.Query(request));
        long told = request.StartRevision - 1;
        await TellAsync(new WatchNews { Revision = told, Bookmark = true });
        TimeSpan interval = FirstInterval;
        Task<bool>? more = null;
        while (true)
        {
            more ??= watches.WaitToReadAsync(ending).AsTask();
            await ((Task)more)
                .WaitAsync(interval, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!more.IsCompleted)
            {
                interval =
                    watches.RequestProgress() || 2 * interval > BookmarkInterval ? BookmarkInterval : 2 * interval;
                continue;
            }

            if (!await more)
            {
                return;
            }

            more = null;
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

        // The position is read first: while the history lasts, it is one of that history. Afterwards the client
        // opens another stream, and learns there what has become of its own position.
        Task TellAsync(WatchNews news)
        {
            news.Position = caller.Lineage() is { Cluster: not 0 } own ? own.Position.ToString() : "";
            return history.HasEnded
                ? throw new LoomException(LoomErrorCode.NotInitialized, $"{history.Reason}.")
                : responses.WriteAsync(news, ending);
        }
    }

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
            Events = { batch.Events.Select(WatchTranslation.Event) },
        };
    }
}
