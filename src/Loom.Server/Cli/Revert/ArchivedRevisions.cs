using Loom.Core.Model;
using Loom.Server.Cli.Data;
using Loom.Store.Apply;
using Loom.Store.Backups;
using Loom.Store.Mvcc;
using Loom.Store.Rules;

namespace Loom.Server.Cli.Revert;

/// <summary>Steps through the revisions of an archive, or of the history in a single backup.</summary>
internal sealed class ArchivedRevisions(
    BackupSource source,
    LoomBackupKeys? keys,
    ulong cluster,
    CancellationToken token
) : IDisposable
{
    private const int ScanKeys = 64;

    private ArchiveReader? reader;
    private Moment openedAt;

    /// <summary>The revision that was taken last.</summary>
    public long Revision { get; private set; }

    /// <summary>When that revision was made, or null if that is not known.</summary>
    public DateTimeOffset? Time => TimeOf(Revision);

    /// <summary>When the next revision was made, or null if that is not known.</summary>
    public DateTimeOffset? NextTime => TimeOf(Revision + 1);

    private LoomStateMachine Machine => reader!.Machine;

    /// <summary>Reads up to the state to go back to. For a single backup, that is its end unless another is named.</summary>
    public async Task OpenAsync(Moment start)
    {
        if (source.IsArchive && start == default)
        {
            throw RevertChecks.NoStart();
        }

        openedAt = source.IsArchive ? start : default;
        reader = await OpenReaderAsync(openedAt);
        Revision = source.IsArchive ? reader.Revision : RevisionInBackup(start);
    }

    /// <summary>Replays until there is a next revision. Returns false if the source ends first.</summary>
    public async ValueTask<bool> HasNextAsync() =>
        Revision < Machine.Revision || await LocalFiles.RunAsync(ReplayAsync);

    /// <summary>Moves on by one revision, and returns its changes within a range.</summary>
    public PastChange[] TakeNext(KeyRange range)
    {
        List<PastChange> changes = [];
        for (
            RecordKey at = new(Revision + 1, 0);
            Machine.Records.TryRead(at, out ReadOnlyMemory<byte> record);
            at = new(at.Main, at.Sub + 1)
        )
        {
            KeyValue pair = RecordCodec.Read(at, record);
            if (range.Contains(pair.Key.Span))
            {
                changes.Add(
                    new(pair.Key, RecordCodec.IsTombstone(record.Span) ? null : pair) { Before = Find(pair.Key) }
                );
            }
        }

        Revision++;
        return [.. changes];
    }

    /// <summary>Returns the keys of a range at <see cref="Revision"/>, in their order.</summary>
    public IEnumerable<KeyValue> Scan(KeyRange range)
    {
        ReadView view = new(Machine.Index, Machine.Records, Revision, Machine.Current.CompactRevision);
        while (true)
        {
            RangeResult page = RangeRule.Run(new RangeQuery(range) { Limit = ScanKeys, SkipsCount = true }, view);
            foreach (KeyValue pair in page.KeyValues)
            {
                yield return pair;
            }

            if (!page.HasMore)
            {
                yield break;
            }

            range = range with { Start = (byte[])[.. page.KeyValues[^1].Key.Span, 0] };
        }
    }

    public void Dispose() => reader?.Dispose();

    private KeyValue? Find(ReadOnlyMemory<byte> key) =>
        Machine.Index.TryFind(key.Span, Revision, out RecordKey at)
            ? RecordReads.Read(Machine.Records, at, key.Span)
            : null;

    private DateTimeOffset? TimeOf(long revision) =>
        Machine.ReadTimes(times => times.DateOf(revision)) is { } date
            ? DateTimeOffset.FromUnixTimeMilliseconds(date)
            : null;

    private Task<ArchiveReader> OpenReaderAsync(Moment at) =>
        LocalFiles.RunAsync(() => ArchiveReader.OpenAsync(source, TargetOf(at), keys, token));

    private ArchiveTarget TargetOf(Moment at) =>
        new()
        {
            Cluster = cluster,
            Time = at.Time,
            Revision = at.Revision,
        };

    private long RevisionInBackup(Moment start)
    {
        long revision = start.Time is { } time
            ? Machine.ReadTimes(times => times.RevisionAt(time.ToUnixTimeMilliseconds()))
            : start.Revision ?? Machine.Revision;
        long oldest = Math.Max(1, Machine.Current.CompactRevision);
        bool isAfterEnd =
            revision > Machine.Revision || start.Time > (TimeOf(Machine.Revision) ?? DateTimeOffset.MinValue);
        return revision >= oldest && !isAfterEnd
            ? revision
            : throw CommandException.Failure(
                $"nothing was changed: the backup has the revisions {oldest} to {Machine.Revision}, and does not reach the state to go back to",
                "name another backup or an archive. To go back to the end of this backup, leave the time or revision out"
            );
    }

    private async Task<bool> ReplayAsync()
    {
        while (Revision == Machine.Revision)
        {
            if (!await reader!.AdvanceAsync(token) && !(source.IsArchive && await TryNextBaseAsync()))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Continues after a gap in the archive, as an outage of its storage leaves one. The next base contains the
    /// cluster's history, which usually reaches back across the gap.
    /// </summary>
    private async Task<bool> TryNextBaseAsync()
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(source.Storage, token);
        IEnumerable<ArchiveFile> bases = listing
            .Generations.Where(one => one.Cluster == cluster)
            .SelectMany(one => one.Bases);
        long generation = TargetOf(openedAt).FindBase(listing, source.Path).Generation;
        if (bases.FirstOrDefault(file => file.Generation > generation) is not { } start)
        {
            return false;
        }

        Moment at = new(Time: null, start.Revision);
        ArchiveReader next = await OpenReaderAsync(at);
        if (!next.Lineage.Contains(reader!.Lineage.Position))
        {
            next.Dispose();
            throw CommandException.Failure(
                $"nothing was changed: the archive has writes up to revision {Revision} that the cluster has lost, so its changes do not lead to the present",
                "restore a copy of that time with loom backup restore, and take the values from there"
            );
        }

        if (next.Machine.Current.CompactRevision > Revision)
        {
            next.Dispose();
            return false;
        }

        reader.Dispose();
        reader = next;
        openedAt = at;
        return true;
    }
}
