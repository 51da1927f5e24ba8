using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Storage;

/// <summary>
/// Verifies all checkpoints of a records directory without opening a store or changing a file. As a start would, it
/// checks that the records of a checkpoint add up to the state that it describes. It also verifies each record.
/// </summary>
/// <param name="path">The path of the records directory.</param>
/// <param name="cluster">The cluster to which the checkpoints must belong, or 0 if none has formed yet.</param>
/// <param name="member">The member to which the checkpoints must belong.</param>
internal sealed class CheckpointInspector(string path, ulong cluster, MemberId member)
{
    private readonly CheckpointFiles files = new(path);

    /// <summary>
    /// Returns a report for each checkpoint, newest first. Installed snapshots that are not adopted yet come last.
    /// </summary>
    public List<CheckpointReport> Run() =>
        !Directory.Exists(path)
            ? []
            :
            [
                .. files
                    .List()
                    .Select(name =>
                        Examine(name.Index, files.PathOf(name), isInstalled: false, () => files.Read(name))
                    ),
                .. files
                    .ListInstalled()
                    .Select(index =>
                        Examine(index, files.PathOfInstalled(index), isInstalled: true, () =>
                            files.ReadInstalled(index)
                        )
                    ),
            ];

    private CheckpointReport Examine(long index, string name, bool isInstalled, Func<CheckpointFile> read)
    {
        CheckpointReport report = new()
        {
            File = name,
            Index = index,
            IsInstalled = isInstalled,
        };
        try
        {
            CheckpointFile file = read();
            if (!isInstalled && files.IsCondemned)
            {
                return report with
                {
                    Damage = $"{name}: the state in it was found to differ from that of the majority; it is not used.",
                };
            }

            // An installed state may have the cluster id 0, if it was restored before its cluster had formed.
            if ((file.ClusterId != cluster && !(isInstalled && file.ClusterId == 0)) || file.Member != member)
            {
                return report with
                {
                    Damage =
                        $"{name} belongs to the member {file.Member} of cluster {file.ClusterId:x}, not to {member} of {cluster:x}. Put the right directory in its place.",
                };
            }

            StateHeader header = StateHeader.Decode(file.Stored.State.Span);
            report = report with
            {
                Term = file.Stored.At.Term,
                Revision = header.State.Revision,
                CompactRevision = header.State.CompactRevision,
                Keys = header.LiveKeys,
                Records = header.Content.Records,
                Bytes = header.Content.Bytes,
            };
            return ScanRecords(report, file, header);
        }
        catch (Exception e) when (e is LoomException or RaftException or IOException or UnauthorizedAccessException)
        {
            return report with { Damage = e.Message };
        }
    }

    private CheckpointReport ScanRecords(CheckpointReport report, CheckpointFile file, StateHeader header)
    {
        IndexRebuild? rebuilt = null;
        RecordLoad load = new(RecordGenerations.PathOf(path, file.Generation), file, report.File, () =>
            rebuilt = new(header)
        );
        List<RecordKey> stubs = [];
        List<RecordKey> damaged = [.. load.FindDamaged(load.Extent.Begin, stubs), .. stubs];
        KeyIndex index = rebuilt!.Index;
        List<LostRecord> needed = [];
        foreach ((RecordKey stored, byte[] stub) in load.Describe(damaged))
        {
            RecordKey at = RecordPieces.OwnerOf(stored);
            byte[] key = RecordCodec.Key(stub).ToArray();
            if (index.Contains(key, at))
            {
                needed.Add(
                    new(key, at.Main, !index.TryFind(key, header.State.Revision, out RecordKey newest) || newest != at)
                );
            }
        }

        return needed.Count == 0
            ? report
            : report with
            {
                DamagedRecords =
                    $"These values are damaged: {DamageReport.Names(needed)}. The first damage is in {load.Scan.Describe(load.Addresses.Find(damaged[0]))}. Start the member: it takes them from the others.",
            };
    }
}
