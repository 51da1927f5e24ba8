using System.CommandLine;
using System.Globalization;
using Google.Protobuf;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// <c>loom history KEY</c>. It replays a watch, because reads cannot find the versions before a delete.
/// </summary>
internal static class HistoryCommand
{
    // Beyond it the oldest changes are left out, as beyond --limit.
    private const long MaxBytes = 256 * 1024 * 1024;

    public static Command Create(CommandLineOptions common)
    {
        Argument<string> key = new("key") { Description = "the key" };
        Option<long?> limit = new("--limit") { Description = "at most this many changes [100]" };
        Option<long?> revision = new("--rev") { Description = "only changes up to this revision" };
        Command command = new("history", "Show the changes of a key, newest first; exit code 3 when there are none")
        {
            key,
            limit,
            revision,
        };
        return common.SetAction(command, async (parsed, session) =>
        {
            long most = OptionValues.Positive(parsed, limit) ?? 100;
            RangeRequest read = new()
            {
                Key = ByteString.CopyFromUtf8(parsed.GetValue(key)!),
                Revision = OptionValues.Positive(parsed, revision) ?? 0,
            };
            RangeResponse now = await session.Client.RangeAsync(read);
            Changes changes = await ReadAsync(
                session,
                read.Key,
                read.Revision > 0 ? read.Revision : now.Header.Revision,
                most
            );
            Write(session, read.Key, changes);
            return changes.Kept.Count > 0 ? ExitCode.Ok : ExitCode.NotFound;
        });
    }

    private static async Task<Changes> ReadAsync(CommandSession session, ByteString key, long until, long most)
    {
        await using ClusterClient members = new(session.Client);
        Changes changes = new(most, 0);

        // Each round begins at a later compaction. One that passes "until" ends the command with the error of its read.
        while (true)
        {
            WatchCreateRequest request = new() { Key = key, StartRevision = changes.Compacted + 1 };
            await using EventFeed feed = new(members, request) { RetryFor = members.Timeout };
            try
            {
                while (feed.Next <= until)
                {
                    foreach (Event change in await feed.ReadAsync(session.CancellationToken))
                    {
                        changes.Add(change, until);
                    }
                }

                return changes;
            }
            catch (HistoryGoneException gone)
            {
                changes = new Changes(most, gone.Compacted);
                RangeRequest oldest = new() { Key = key, Revision = Math.Min(gone.Compacted, until) };
                foreach (KeyValue pair in (await session.Client.RangeAsync(oldest)).Kvs)
                {
                    changes.Add(new Event { Kv = pair }, until);
                }
            }
        }
    }

    private static void Write(CommandSession session, ByteString key, Changes changes)
    {
        session.Data.Records(
            [.. changes.Kept.Reverse()],
            ChangeOutput.Of,
            all => new HistoryOutput(changes.Compacted, changes.NewestLeftOut > 0, all),
            ["REVISION", "CHANGE", "VERSION", "VALUE"],
            change =>
                [
                    EventText.Revision(change),
                    EventText.Kind(change),
                    change.Kv.Version.ToString(CultureInfo.InvariantCulture),
                    DataWriter.Printable(change.Kv.Value),
                ]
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

    /// <summary>The newest changes, oldest first.</summary>
    private sealed class Changes(long most, long compacted)
    {
        private long bytes;

        public Queue<Event> Kept { get; } = new();

        public long Compacted { get; } = compacted;

        public long NewestLeftOut { get; private set; }

        public void Add(Event change, long until)
        {
            if (change.Kv.ModRevision > until)
            {
                return;
            }

            Kept.Enqueue(change);
            bytes += change.CalculateSize();
            while (Kept.Count > most || bytes > MaxBytes)
            {
                Event oldest = Kept.Dequeue();
                bytes -= oldest.CalculateSize();
                NewestLeftOut = oldest.Kv.ModRevision;
            }
        }
    }
}
