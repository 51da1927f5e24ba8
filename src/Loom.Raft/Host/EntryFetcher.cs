using Loom.Platform;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Replica;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Fetches copies of entries that the log of a running member cannot read (rule L11). It first looks for intact records
/// in the member's own files, and then asks the other members. One fetch runs at a time, on a thread of its own.
/// </summary>
internal sealed class EntryFetcher(HostContext context, RunningReplica running)
{
    private const long RetryInterval = 1_000_000_000;

    private readonly LogThrottle line = new();

    // The earliest time for the next fetch, in nanoseconds. It is long.MaxValue while a fetch runs.
    private long nextAt;

    /// <summary>
    /// Starts to fetch copies of damaged entries, if the log has found damage and the time for the next attempt has
    /// come. The loop calls it after each step.
    /// </summary>
    public void Tick(long now)
    {
        if (running.Log.Damage is not { } damage || now < Volatile.Read(ref nextAt))
        {
            return;
        }

        nextAt = long.MaxValue;
        MemberId self = running.Directory.Identity.Id;
        MemberId[] others =
        [
            .. running.Board.Configuration.Members.Select(member => member.Id).Where(id => id != self),
        ];
        context.NewThread("loom log repair", () => Fetch(damage, others)).UnsafeStart();
    }

    /// <summary>
    /// Asks one log, this member's own or another member's, for copies of the damaged entries. A response of max size
    /// may lack the first entry, for which the read waits, so that entry is then requested separately.
    /// </summary>
    /// <returns>The copies, or null if the source did not respond.</returns>
    private static LogCopies? FetchCopies(UnreadableEntries damage, Func<WantedEntries, LogCopies?> source)
    {
        LogCopies? all = source(damage.Wanted);
        if (all is not { Entries.Count: > 0 } || all.Entries.Exists(copy => copy.Index == damage.First))
        {
            return all;
        }
        return source(new([damage.Wanted.Runs[^1] with { Last = damage.First }], [])) is { } first
            ? first with
            {
                Entries = [.. all.Entries, .. first.Entries],
            }
            : null;
    }

    private void Fetch(UnreadableEntries damage, MemberId[] others)
    {
        List<Entry> copies = FetchCopies(damage, running.Directory.FindEntries)?.Entries ?? [];
        bool IsFound() => copies.Exists(copy => copy.Index == damage.First);
        bool allResponded = true;
        long highestBase = 0;
        foreach (MemberId other in others.TakeWhile(_ => !IsFound() && !context.IsStopping))
        {
            LogCopies? found = FetchCopies(damage, wanted =>
                LogSources.Call(running.Peers.Transport, other, wanted, CancellationToken.None)
            );
            copies.AddRange(found?.Entries ?? []);
            highestBase = Math.Max(highestBase, found?.Base.Index ?? 0);
            allResponded &= found is not null;
        }

        if (line.TryTake(context.Now()))
        {
            context.Log.LogWarning(
                RaftEvents.LogDamaged,
                "Entry {Index} is damaged in {File} at offset {Offset}. {Outcome}. Check that disk",
                damage.First,
                damage.Error.File,
                damage.Error.Offset,
                IsFound() ? "The member goes on with a copy"
                    : damage.First <= highestBase ? "Another member's state holds it"
                    : "No member that responds has a copy"
            );
        }
        context.Inbox.Post(
            new EntriesFetched(
                damage.First,
                damage.Last,
                copies,
                highestBase,
                allResponded && !context.IsStopping,
                damage.Error
            )
        );
        Volatile.Write(ref nextAt, context.Now() + (IsFound() ? 0 : RetryInterval));
    }
}
