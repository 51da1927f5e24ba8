using System.Text.Json.Serialization;
using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// What one data directory of a stopped member would give if a new cluster began from it: the state at the end of its
/// log.
/// </summary>
internal sealed record LoomSurvivor
{
    /// <summary>The directory.</summary>
    public required string Path { get; init; }

    /// <summary>The machine on which it was examined.</summary>
    public required string Machine { get; init; }

    /// <summary>Name of the member; where the identity is damaged, its id.</summary>
    public required string Name { get; init; }

    /// <summary>The member.</summary>
    public MemberId Member { get; init; }

    /// <summary>Its cluster; 0: none that can be told.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>Token of its cluster; null: the identity is damaged.</summary>
    public string? Token { get; init; }

    /// <summary>
    /// The newest configuration in its log; null: there is no state that can be used. Of a damaged log it is the member
    /// alone.
    /// </summary>
    public Configuration? Configuration { get; init; }

    /// <summary>Its log can be read, so the other members are in <see cref="Configuration"/>.</summary>
    public bool KnowsMembers { get; init; }

    /// <summary>Term of the last entry. In an election, the member with the higher one wins.</summary>
    public long LastTerm { get; init; }

    /// <summary>Index of the last entry. In an election, it decides between equal terms.</summary>
    public long LastIndex { get; init; }

    /// <summary>When the log was last written, by the clock of the machine. Each start of the member writes it,
    /// too.</summary>
    public DateTimeOffset Written { get; init; }

    /// <summary>Revision at the last entry.</summary>
    public long Revision { get; init; }

    /// <summary>Up to this revision the member knew that the cluster had committed every write.</summary>
    public long CommittedRevision { get; init; }

    /// <summary>Live keys at the last entry.</summary>
    public long Keys { get; init; }

    /// <summary>Epoch of the state (<see cref="LoomStatus.Epoch"/>).</summary>
    public long Epoch { get; init; }

    /// <summary>The starts that it remembers; null: they are not known.</summary>
    public RaftStartsReport? Starts { get; init; }

    /// <summary>Why the directory is not chosen unless the operator accepts that; null: it is in order.</summary>
    public string? Problem { get; init; }

    /// <summary>Its state needs parts of other directories, or of what it has given up. Its member may not start with it.</summary>
    public bool IsJoined { get; init; }

    /// <summary>The other directories that were examined with it, on the same machine.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Beside { get; init; } = [];

    /// <summary>Whether there is a state to begin from.</summary>
    public bool HasState => Configuration is not null;
}
