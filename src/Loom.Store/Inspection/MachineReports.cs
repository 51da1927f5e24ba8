namespace Loom.Store.Inspection;

/// <summary>The file system of a member's data directory.</summary>
internal sealed record DiskReport
{
    public string Directory { get; set; } = "";

    /// <summary>As the system names it: ext4, tmpfs, nfs4.</summary>
    public string FileSystem { get; set; } = "";

    public long FreeBytes { get; set; }

    public long TotalBytes { get; set; }

    /// <summary>How many more files can be made. Null: not known, or the file system has no such limit.</summary>
    public long? FreeInodes { get; set; }

    /// <summary>Below this the member counts as short of disk.</summary>
    public long MinFreeBytes { get; set; }
}

/// <summary>The process of a member, and its limits.</summary>
internal sealed record ProcessReport
{
    public string System { get; set; } = "";

    public string Runtime { get; set; } = "";

    public int Processors { get; set; }

    public long ResidentBytes { get; set; }

    /// <summary>What the runtime may use: the machine's memory, or less in a container; 0: not known.</summary>
    public long MemoryLimitBytes { get; set; }

    /// <summary>What the settings give to records.</summary>
    public long RecordMemoryBytes { get; set; }

    /// <summary>Null: not known on this system.</summary>
    public int? OpenFiles { get; set; }

    /// <summary>Null: none, or not known on this system.</summary>
    public long? FileLimit { get; set; }
}

/// <summary>What one member knows of its link to another one.</summary>
internal sealed record LinkReport
{
    /// <summary>The id of the other member, in hexadecimal.</summary>
    public string To { get; set; } = "";

    /// <summary>Both directions are up, and the other member's pings arrive.</summary>
    public bool IsConnected { get; set; }

    /// <summary>Why this member cannot connect to the other one.</summary>
    public string? Problem { get; set; }

    /// <summary>The other member responded to a probe just now.</summary>
    public bool HasAnswered { get; set; }

    /// <summary>The time of the probe ran out.</summary>
    public bool IsLate { get; set; }

    /// <summary>Of the fastest probe; without a response, the smoothed time of the pings. Null: not measured.</summary>
    public double? RoundTripMilliseconds { get; set; }

    /// <summary>How far the other member's clock is ahead of this one's. Null: not measured.</summary>
    public double? ClockOffsetMilliseconds { get; set; }

    /// <summary>The true offset lies within this distance of the measured one.</summary>
    public double ClockErrorMilliseconds { get; set; }

    /// <summary>How much faster the other member's monotonic clock runs than this one's. Null: not measured yet.</summary>
    public double? ClockFasterPercent { get; set; }

    /// <summary>What the round trip may explain of that.</summary>
    public double ClockFasterErrorPercent { get; set; }

    /// <summary>The last time that the other member's clock stood still. Null: it has not.</summary>
    public PauseReport? ClockPause { get; set; }

    /// <summary>Entries that the other member had applied, and that this one still lacked after a wait.</summary>
    public long EntriesBehind { get; set; }

    /// <summary>The version of the protocol between the two; 0: the other member was not heard.</summary>
    public int ProtocolVersion { get; set; }
}
