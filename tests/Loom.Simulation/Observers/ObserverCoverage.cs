using Loom.Raft.Transport;

namespace Loom.Simulation.Observers;

/// <summary>How often rare things happened to observers.</summary>
internal sealed class ObserverCoverage
{
    /// <summary>Observers that started.</summary>
    public long Joined { get; set; }

    /// <summary>Pauses of an observer.</summary>
    public long Hung { get; set; }

    /// <summary>Observers that stopped because their state went wrong (O2).</summary>
    public long WrongStates { get; set; }

    /// <summary>Connections that ended after the source had begun to feed.</summary>
    public long SourcesLost { get; set; }

    /// <summary>Dials of a member that had applied less than the observer had received.</summary>
    public long SourceBehind { get; set; }

    /// <summary>Observers whose source installed a snapshot.</summary>
    public long SourceJumps { get; set; }

    /// <summary>Observers whose source hung up after it was removed.</summary>
    public long SourceRemoved { get; set; }

    /// <summary>Observers that fell out of their source's tail.</summary>
    public long Overruns { get; set; }

    /// <summary>Captures that sources made for observers.</summary>
    public long Captures { get; set; }

    /// <summary>States that observers installed.</summary>
    public long Snapshots { get; set; }

    /// <summary>Of those, the ones that replaced an earlier state.</summary>
    public long LaterSnapshots { get; set; }

    /// <summary>Rounds of reads that the source's read lease served at once.</summary>
    public long LeaseRounds { get; set; }

    /// <summary>Acknowledged calls of the checked history that went through an observer.</summary>
    public long Calls { get; set; }

    /// <summary>Writes of the holder of the lock.</summary>
    public long FencedWrites { get; set; }

    /// <summary>Bytes that observers received, without the frames' headers.</summary>
    public long Bytes { get; private set; }

    /// <summary>Of those, the ones of snapshots.</summary>
    public long SnapshotBytes { get; private set; }

    /// <summary>Of all bytes, the ones from a source in another datacenter.</summary>
    public long FarBytes { get; private set; }

    public void Count(FrameKind kind, int bytes, bool isFar)
    {
        Bytes += bytes;
        SnapshotBytes += kind is FrameKind.SnapshotOffer or FrameKind.SnapshotChunk ? bytes : 0;
        FarBytes += isFar ? bytes : 0;
    }

    public void Add(ObserverCoverage other)
    {
        Bytes += other.Bytes;
        SnapshotBytes += other.SnapshotBytes;
        FarBytes += other.FarBytes;
        Joined += other.Joined;
        Hung += other.Hung;
        WrongStates += other.WrongStates;
        SourcesLost += other.SourcesLost;
        SourceBehind += other.SourceBehind;
        SourceJumps += other.SourceJumps;
        SourceRemoved += other.SourceRemoved;
        Overruns += other.Overruns;
        Captures += other.Captures;
        Snapshots += other.Snapshots;
        LaterSnapshots += other.LaterSnapshots;
        LeaseRounds += other.LeaseRounds;
        Calls += other.Calls;
        FencedWrites += other.FencedWrites;
    }
}
