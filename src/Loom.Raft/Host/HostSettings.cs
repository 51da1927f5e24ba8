using Loom.Platform;
using Loom.Platform.Tls;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// What a host is opened with: the options, copied and checked, and what tests put in the place of the machine (files,
/// clock, seed).
/// </summary>
internal sealed record HostSettings
{
    public required RaftNodeOptions Options { get; init; }

    public required ulong Seed { get; init; }

    public required ILogger Log { get; init; }

    public IFileSystem Files { get; init; } = PosixFileSystem.Instance;

    public Func<string, IDisposable> AcquireDirectory { get; init; } = DirectoryLock.Acquire;

    public Func<long> Now { get; init; } = static () => MonotonicClock.Nanoseconds;

    /// <summary>The date of this machine, in ticks of UTC.</summary>
    public Func<long> Date { get; init; } = AgreedDate.SystemDate;

    /// <summary>Of https peer URLs; null: this member has no certificate for members.</summary>
    public TlsFiles? Tls { get; init; }

    public required ChannelSettings Channels { get; init; }

    /// <summary>
    /// One deadline for all of closing, whatever hangs: half of the five seconds of N5 (connections that hang in the
    /// kernel add their half second), because the other half belongs to the program that embeds the node. Nanoseconds.
    /// </summary>
    public long CloseLimit { get; init; } = 2_200_000_000;

    /// <summary>
    /// How long the member that had a name before must be unheard until another directory takes its place (E1).
    /// The same holds for its address (E15).
    /// </summary>
    public TimeSpan Silence { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long an empty directory listens for the members of a cluster before it forms or joins one (N6). Null:
    /// <see cref="ChannelSettings.CallLimit"/>.
    /// </summary>
    public TimeSpan? ListenTime { get; init; }

    /// <summary>A voter must have been well for so long before leadership moves to its datacenter (E8).</summary>
    public TimeSpan LeaderHealth { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a damaged directory waits for a quorum of the others before the member refuses to start. The member's
    /// supervisor starts it again.
    /// </summary>
    public TimeSpan SeekLimit { get; init; } = TimeSpan.FromSeconds(30);
}
