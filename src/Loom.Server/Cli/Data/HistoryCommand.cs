using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Defines <c>loom history KEY</c>, which shows the past values of a key. It replays a watch, because reads cannot find
/// the versions before a delete.
/// </summary>
internal static class HistoryCommand
{
    // Beyond this size the oldest changes are left out, just as they are beyond --limit.
    private const long MaxBytes = 256 * 1024 * 1024;

    private const int TimesAtOnce = 32;

    public static Command Create(CommandLineOptions common)
    {
        Command command = new("history", "Show the changes of a key, newest first; exit code 3 when there are none");
        Argument<string> key = command.Argument<string>("key", "the key");
        Option<long?> limit = command.Option<long?>("--limit", "at most this many changes [100]");
        MomentOptions moment = new("--at", "--rev", "only changes up to this {0}");
        command.AddOptions(moment.Both);
        return common.SetAction(command, async (parsed, session) =>
        {
            long most = OptionValues.Positive(parsed, limit) ?? 100;
            byte[] name = Encoding.UTF8.GetBytes(parsed.GetValue(key)!);
            long? until = await moment.ReadAsync(parsed, session);
            RangeResult now = await session.Client.RangeAsync(At(name, until ?? 0));
            Changes changes = await ReadAsync(session, name, until ?? now.Revision.Number, most);
            Write(session, name, changes, await TimesAsync(session, changes));
            return changes.Kept.Count > 0 ? ExitCode.Ok : ExitCode.NotFound;
        });
    }

    private static async Task<Changes> ReadAsync(
        CommandSession session,
        ReadOnlyMemory<byte> key,
        long until,
        long most
    )
    {
        Changes changes = new(most, 0);

        // If the history is compacted, start again from that compaction. If a compaction passes "until", the read below
        // fails and ends the command.
        while (true)
        {
            WatchQuery query = new(KeyRange.Single(key)) { From = new Revision(changes.Compacted + 1) };
            await using EventFeed feed = new(session.Client, query) { RetryFor = session.Client.Timeout };
            try
            {
                while (feed.Next <= until)
                {
                    foreach (WatchEvent change in await feed.ReadAsync(session.CancellationToken))
                    {
                        changes.Add(change, until);
                    }
                }

                return changes;
            }
            catch (HistoryGoneException gone)
            {
                changes = new Changes(most, gone.Compacted);
                RangeQuery oldest = At(key, Math.Min(gone.Compacted, until));
                foreach (KeyValue pair in (await session.Client.RangeAsync(oldest)).KeyValues)
                {
                    changes.Add(new WatchEvent(WatchEventKind.Put, pair), until);
                }
            }
        }
    }

    private static RangeQuery At(ReadOnlyMemory<byte> key, long revision) =>
        new(KeyRange.Single(key)) { Revision = new Revision(revision) };

    private static async Task<Dictionary<Revision, DateTimeOffset?>> TimesAsync(CommandSession session, Changes changes)
    {
        Dictionary<Revision, DateTimeOffset?> times = [];
        foreach (
            Revision[] some in changes.Kept.Select(change => change.KeyValue.ModRevision).Distinct().Chunk(TimesAtOnce)
        )
        {
            DateTimeOffset?[] found = await session.Client.ReadAsync(store =>
                Task.WhenAll(some.Select(revision => store.TimeOfAsync(revision, session.CancellationToken).AsTask()))
            );
            foreach ((Revision revision, DateTimeOffset? time) in some.Zip(found))
            {
                times[revision] = time;
            }
        }

        return times;
    }

    private static void Write(
        CommandSession session,
        ReadOnlyMemory<byte> key,
        Changes changes,
        Dictionary<Revision, DateTimeOffset?> times
    )
    {
        string? TimeOf(WatchEvent change) =>
            times[change.KeyValue.ModRevision] is { } time ? MomentOptions.Text(time) : null;

        session.Data.Records(
            [.. changes.Kept.Reverse()],
            change => new ChangeOutput(change) { Time = TimeOf(change) },
            "changes",
            ["REVISION", "TIME", "CHANGE", "VERSION", "VALUE"],
            change =>
                [
                    EventText.Revision(change),
                    TimeOf(change) ?? "-",
                    EventText.Kind(change),
                    change.KeyValue.Version.ToString(CultureInfo.InvariantCulture),
                    DataWriter.Printable(change.KeyValue.Value),
                ],
            head: new HistoryOutput(changes.Compacted, changes.NewestLeftOut > 0)
        );
        if (changes.Kept.Count == 0)
        {
            session.Note($"not found: {DataWriter.Printable(key)}");
        }

        if (changes.NewestLeftOut > changes.Compacted)
        {
            session.Note($"note: there are older changes; --rev {changes.NewestLeftOut} shows them");
        }
        else if (changes.NewestLeftOut > 0)
        {
            session.Note($"note: there is one older change; --rev {changes.Compacted} shows it");
        }
        else if (changes.Compacted > 0)
        {
            session.Note($"note: the history up to revision {changes.Compacted} is compacted");
        }
    }

    /// <summary>
    /// Collects the changes that <c>loom history</c> will print, oldest first. Beyond the max count or size, it drops
    /// the oldest ones.
    /// </summary>
    private sealed class Changes(long most, long compacted)
    {
        private long bytes;

        public Queue<WatchEvent> Kept { get; } = new();

        public long Compacted { get; } = compacted;

        public long NewestLeftOut { get; private set; }

        public void Add(WatchEvent change, long until)
        {
            if (change.KeyValue.ModRevision.Number > until)
            {
                return;
            }

            Kept.Enqueue(change);
            bytes += KeyChange.BytesOf(change.KeyValue);
            while (Kept.Count > most || bytes > MaxBytes)
            {
                WatchEvent oldest = Kept.Dequeue();
                bytes -= KeyChange.BytesOf(oldest.KeyValue);
                NewestLeftOut = oldest.KeyValue.ModRevision.Number;
            }
        }
    }
}
