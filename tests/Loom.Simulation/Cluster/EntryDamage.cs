using Loom.Raft;
using Loom.Raft.Log;
using Loom.Raft.Replica;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Damages old entries in the logs of all members at once, and stands in for the host that repairs them (L11). Each
/// entry has one member that keeps its good copy, and may be down or cut off. So no entry may be lost.
/// </summary>
internal sealed class EntryDamage(SimCluster cluster)
{
    private const string Directory = SimCluster.LogDirectory;

    public void Happen(SimRandom random)
    {
        foreach (SimMember victim in cluster.Members.Where(member => !member.IsSeeking))
        {
            // Behind the flushed outline, damage may hide a vote. Such a log is not repaired.
            DiskView disk = new(victim.Disk);
            long newest = OutlinedEnd.Read(disk, Directory, null)!.Position.Sequence;
            SalvagedRecord[] entries =
            [
                .. SegmentHeader
                    .SequencesIn(disk, Directory)
                    .Where(sequence => sequence < newest)
                    .TakeLast(3)
                    .SelectMany(sequence => SegmentSalvage.Read(disk, Directory, SimCluster.ClusterId, sequence))
                    .Where(record => record.EntryHeader is { } entry && IsKeptElsewhere(entry, victim))
                    .Reverse(),
            ];
            foreach (
                RecordPlace place in entries
                    .Where((_, age) => random.Chance(age < 8 ? 0.3 : 0.02))
                    .Select(one => one.Place)
            )
            {
                long offset =
                    place.Offset + LogRecordCodec.HeadBytes + random.Below(place.Bytes - LogRecordCodec.HeadBytes);
                victim.Disk.FlipBit(SegmentHeader.PathOf(Directory, place.Sequence), offset, random.Below(8));
                cluster.Coverage.EntriesDamaged++;
            }
        }

        cluster.Trace.Add(-1, "damages entries: {0} so far", cluster.Coverage.EntriesDamaged);
    }

    /// <summary>At a start. False: the member waits for the others, or has lost too much and must join again.</summary>
    /// <param name="member">Its log does not open.</param>
    /// <param name="saltSeed">Random.</param>
    /// <param name="mustRejoin">A leader has no copy, and its log begins behind the end of this one.</param>
    public bool TryRepair(SimMember member, ulong saltSeed, out bool mustRejoin)
    {
        DamagedLog log = DamagedLog.Examine(member.Disk, Directory, null)
            ?? throw new SimulationFailure("not-repaired", $"n{member.Number} does not know where its log ends");
        log.Cover(member.Records.Whole.DefaultIfEmpty().Max());
        SimMember[] sources = [.. SourcesOf(member)];
        foreach (SimMember source in sources)
        {
            _ = log.Fill(wanted => Find(source, wanted));
        }

        mustRejoin =
            !log.IsRepairable
            && sources.Any(source => source.IsLeader && source.Process.Log.BaseIndex > log.WholeAfter);
        if (!log.IsRepairable || member.Disk.CapacityBytes < long.MaxValue)
        {
            return false;
        }

        if (
            log.WholeAfter > cluster.Checker.HighestCommit
            || (log.WholeAfter > log.State.BaseIndex && !HasState(log.WholeAfter))
        )
        {
            throw new SimulationFailure(
                "entry-dropped",
                $"n{member.Number} drops entry {log.WholeAfter}, which no state holds"
            );
        }

        cluster.Trace.Add(
            member.Number,
            "repairs its log with {0} copies: it begins after {1}",
            log.Copied,
            log.WholeAfter
        );
        cluster.Coverage.LogsRepaired++;
        cluster.Coverage.EntriesCopied += log.Copied;
        LogRewrite.Run(member.Disk, Directory, log, saltSeed, cluster.LogOptions);
        return true;
    }

    /// <summary>While the member runs.</summary>
    public EntriesFetched Fetch(SimMember member, UnreadableEntries damage)
    {
        SimMember[] sources = [member, .. SourcesOf(member)];
        LogCopies[] found = [.. sources.Select(source => Find(source, damage.Wanted))];
        Entry[] copies = [.. found.SelectMany(log => log.Entries)];
        cluster.Coverage.EntriesPatched += copies.Length;

        // No member ends itself here: the keeper of an entry has a copy or a state, and a snapshot may still come.
        return new(
            damage.First,
            damage.Last,
            copies,
            found.Max(log => log.Base.Index),
            AllResponded: false,
            damage.Error
        );
    }

    private static LogCopies Find(SimMember source, WantedEntries wanted) =>
        LogCopies.Decode(
            LogCopies
                .Find(new DiskView(source.Disk), Directory, SimCluster.ClusterId, WantedEntries.Decode(wanted.Encode()))
                .Encode()
        );

    private IEnumerable<SimMember> SourcesOf(SimMember member) =>
        cluster.Members.Where(other =>
            other != member && (other.IsUp || other.IsRepairing) && cluster.AreLinked(member, other)
        );

    private bool HasState(long index) =>
        cluster.Members.Any(member => member.Records.Whole.Any(held => held >= index) || InstalledAt(member) >= index);

    /// <summary>A snapshot is the member's state once its log begins there, also before the applier has switched (S3).</summary>
    private static long? InstalledAt(SimMember member) =>
        member.Records.Installed is { } at && OutlinedEnd.Read(member.Disk, Directory, null)?.Outline.BaseIndex == at
            ? at
            : null;

    private bool IsKeptElsewhere(in Entry entry, SimMember victim) =>
        cluster.Members[(int)(entry.Index % cluster.Members.Count)] is { IsUp: true, IsSpoiled: false } keeper
        && keeper != victim
        && entry.Index <= Math.Min(keeper.Process.Core.Commit, keeper.Process.Log.DurableIndex)
        && entry.Index > keeper.Process.Log.BaseIndex
        && keeper.Process.Log.TermAt(entry.Index) == entry.Term;
}
