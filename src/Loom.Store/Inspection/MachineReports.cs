namespace Loom.Store.Inspection;

/// <summary>The file system of a member's data directory.</summary>
internal sealed record DiskReport
{
    public string Directory { get; set; } = "";

    /// <summary>The type of the file system as the operating system names it, such as ext4, tmpfs or nfs4.</summary>
    public string FileSystem { get; set; } = "";

    public long FreeBytes { get; set; }

    public long TotalBytes { get; set; }

    /// <summary>
    /// How many more files can be created, or null if that is unknown or the file system has no such limit.
    /// </summary>
    public long? FreeInodes { get; set; }

    /// <summary>The free bytes below which the member counts as short of disk.</summary>
    public long MinFreeBytes { get; set; }
}

/// <summary>The process of a member, and its limits.</summary>
internal sealed record ProcessReport
{
    public string System { get; set; } = "";

    public string Runtime { get; set; } = "";

    public int Processors { get; set; }

    public long ResidentBytes { get; set; }

    /// <summary>
    /// The memory that the runtime may use, which is the machine's or, in a container, less. It is 0 if it is not
    /// known.
    /// </summary>
    public long MemoryLimitBytes { get; set; }

    /// <summary>The memory that the member's options assign to records.</summary>
    public long RecordMemoryBytes { get; set; }

    /// <summary>The number of files that the process has open, or null if it is not known on this system.</summary>
    public int? OpenFiles { get; set; }

    /// <summary>
    /// The maximum number of open files, or null if there is no limit or it is not known on this system.
    /// </summary>
    public long? FileLimit { get; set; }
}

/// <summary>What one member knows of its link to another one.</summary>
internal sealed record LinkReport
{
    /// <summary>The id of the other member, in hexadecimal.</summary>
    public string To { get; set; } = "";

    /// <summary>Whether both directions of the link are up, and the other member's pings arrive.</summary>
    public bool IsConnected { get; set; }

    /// <summary>Why this member cannot connect to the other one, or null if no problem is known.</summary>
    public string? Problem { get; set; }

    /// <summary>Whether the other member has just responded to a probe.</summary>
    public bool HasAnswered { get; set; }

    /// <summary>Whether the probe has timed out without any response.</summary>
    public bool IsLate { get; set; }

    /// <summary>
    /// The round-trip time of the fastest probe or, without a response, the smoothed time of the pings. It is null if
    /// neither was measured.
    /// </summary>
    public double? RoundTripMilliseconds { get; set; }

    /// <summary>How far the other member's clock is ahead of this one's, or null if that was not measured.</summary>
    public double? ClockOffsetMilliseconds { get; set; }

    /// <summary>The margin of error of <see cref="ClockOffsetMilliseconds"/>.</summary>
    public double ClockErrorMilliseconds { get; set; }

    /// <summary>
    /// How much faster the other member's monotonic clock runs than this one's, or null if that is not measured yet.
    /// </summary>
    public double? ClockFasterPercent { get; set; }

    /// <summary>
    /// The margin of error of <see cref="ClockFasterPercent"/>, which comes from the round-trip time.
    /// </summary>
    public double ClockFasterErrorPercent { get; set; }

    /// <summary>The last time that the other member's clock stood still, or null if it never has.</summary>
    public PauseReport? ClockPause { get; set; }

    /// <summary>
    /// The number of entries that the other member had applied, and that this member still lacked after a wait.
    /// </summary>
    public long EntriesBehind { get; set; }

    /// <summary>The protocol version between the two members, or 0 if the other member was not heard.</summary>
    public int ProtocolVersion { get; set; }
}
