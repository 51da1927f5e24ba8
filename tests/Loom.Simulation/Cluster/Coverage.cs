using Loom.Simulation.Observers;

namespace Loom.Simulation.Cluster;

/// <summary>How often rare things happened: a long run in which one never did has not tested it.</summary>
internal sealed class Coverage
{
    public long Crashes { get; set; }

    public long PowerCuts { get; set; }

    public long CrashesInside { get; set; }

    public long Partitions { get; set; }

    public long FalseSuspicions { get; set; }

    public long Pauses { get; set; }

    public long FlushErrors { get; set; }

    public long FullDisks { get; set; }

    public long LogPauses { get; set; }

    public long ApplyPauses { get; set; }

    public long Refused { get; set; }

    public long Wiped { get; set; }

    public long Transfers { get; set; }

    /// <summary>Members that joined again under a new id, and those that took their old place.</summary>
    public long Joined { get; set; }

    public long Replaced { get; set; }

    /// <summary>Old copies of a disk that were put back, and found out.</summary>
    public long OldCopies { get; set; }

    /// <summary>A member began to lead while another one still thought that it led.</summary>
    public long TwoLeaders { get; set; }

    public long Checkpoints { get; set; }

    /// <summary>Processes that began with the state of a checkpoint.</summary>
    public long Restored { get; set; }

    /// <summary>Times that entries left a log behind a checkpoint.</summary>
    public long Truncated { get; set; }

    /// <summary>States that a member took from another one.</summary>
    public long Installed { get; set; }

    /// <summary>Transfers that went on where they had stopped.</summary>
    public long Resumed { get; set; }

    /// <summary>
    /// Installations that a process finished because the one before it had ended between the log's base and the switch.
    /// </summary>
    public long Finished { get; set; }

    /// <summary>Members that lost every usable checkpoint, and not their log.</summary>
    public long StatesLost { get; set; }

    public long RecordsDamaged { get; set; }

    public long EntriesDamaged { get; set; }

    public long LogsRepaired { get; set; }

    public long EntriesCopied { get; set; }

    public long EntriesPatched { get; set; }

    public long Repaired { get; set; }

    /// <summary>Values that a snapshot lacked, and its receiver too.</summary>
    public long Stubs { get; set; }

    /// <summary>Appliers that waited for a value.</summary>
    public long DataPauses { get; set; }

    /// <summary>Those of them that went on by a snapshot.</summary>
    public long DataPausesReplaced { get; set; }

    /// <summary>Writes that joined the entry of another.</summary>
    public long SharedWrites { get; set; }

    public long Additions { get; set; }

    /// <summary>Transactions that were applied as part of a group.</summary>
    public long Grouped { get; set; }

    /// <summary>Groups of which only the first transactions were applied.</summary>
    public long PartialGroups { get; set; }

    /// <summary>
    /// Leases that ended by time, and those that outlived a command to expire them.
    /// </summary>
    public long LeasesEnded { get; set; }

    public long LeasesSpared { get; set; }

    /// <summary>Changes of the members that were asked for, were made, and were refused.</summary>
    public long Changes { get; set; }

    public long ChangesDone { get; set; }

    public long GoalsChanged { get; set; }

    public long ChangesRefused { get; set; }

    /// <summary>Outages that outlast the autopilot's timeout, and votes that it has moved.</summary>
    public long Outages { get; set; }

    public long VotesMoved { get; set; }

    /// <summary>Datacenters that were lost with their disks, each followed by a recovery.</summary>
    public long DatacentersLost { get; set; }

    /// <summary>Members that came back under another address or with another version, and those that were too old.</summary>
    public long Moved { get; set; }

    public long TooOld { get; set; }

    /// <summary>Reads that a read lease served at once, and those that waited for an entry.</summary>
    public long LeaseReads { get; set; }

    public long LeaseWaits { get; set; }

    /// <summary>Reads that a lease for prefixes served, and reads that asked the leader because they lay outside (G9).</summary>
    public long ReadsInsidePrefixes { get; set; }

    public long ReadsOutsidePrefixes { get; set; }

    /// <summary>Steps after which an entry was committed that the holder of a valid lease had not received (G9).</summary>
    public long StepsPastHolders { get; set; }

    public ObserverCoverage Observers { get; } = new();

    public void Add(Coverage other)
    {
        Observers.Add(other.Observers);
        LeaseReads += other.LeaseReads;
        LeaseWaits += other.LeaseWaits;
        ReadsInsidePrefixes += other.ReadsInsidePrefixes;
        ReadsOutsidePrefixes += other.ReadsOutsidePrefixes;
        StepsPastHolders += other.StepsPastHolders;
        Crashes += other.Crashes;
        PowerCuts += other.PowerCuts;
        CrashesInside += other.CrashesInside;
        Partitions += other.Partitions;
        Pauses += other.Pauses;
        FlushErrors += other.FlushErrors;
        FullDisks += other.FullDisks;
        LogPauses += other.LogPauses;
        ApplyPauses += other.ApplyPauses;
        Refused += other.Refused;
        Wiped += other.Wiped;
        Transfers += other.Transfers;
        Joined += other.Joined;
        Replaced += other.Replaced;
        OldCopies += other.OldCopies;
        TwoLeaders += other.TwoLeaders;
        Checkpoints += other.Checkpoints;
        Restored += other.Restored;
        Truncated += other.Truncated;
        Installed += other.Installed;
        Resumed += other.Resumed;
        Finished += other.Finished;
        StatesLost += other.StatesLost;
        RecordsDamaged += other.RecordsDamaged;
        EntriesDamaged += other.EntriesDamaged;
        LogsRepaired += other.LogsRepaired;
        EntriesCopied += other.EntriesCopied;
        EntriesPatched += other.EntriesPatched;
        Repaired += other.Repaired;
        Stubs += other.Stubs;
        SharedWrites += other.SharedWrites;
        Additions += other.Additions;
        Grouped += other.Grouped;
        PartialGroups += other.PartialGroups;
        FalseSuspicions += other.FalseSuspicions;
        DataPauses += other.DataPauses;
        DataPausesReplaced += other.DataPausesReplaced;
        LeasesEnded += other.LeasesEnded;
        LeasesSpared += other.LeasesSpared;
        Changes += other.Changes;
        ChangesDone += other.ChangesDone;
        GoalsChanged += other.GoalsChanged;
        ChangesRefused += other.ChangesRefused;
        Outages += other.Outages;
        VotesMoved += other.VotesMoved;
        DatacentersLost += other.DatacentersLost;
        Moved += other.Moved;
        TooOld += other.TooOld;
    }
}
