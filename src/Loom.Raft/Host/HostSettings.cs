using Loom.Platform;
using Loom.Platform.Tls;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// All that a host is opened with: a validated copy of the options, and the parts of the machine that tests replace
/// (files, clock and random seed).
/// </summary>
internal sealed record HostSettings
{
    public required RaftNodeOptions Options { get; init; }

    public required ulong Seed { get; init; }

    public required ILogger Log { get; init; }

    public IFileSystem Files { get; init; } = PosixFileSystem.Instance;

    public Func<string, IDisposable> AcquireDirectory { get; init; } = DirectoryLock.Acquire;

    public Func<long> Now { get; init; } = static () => MonotonicClock.Nanoseconds;

    /// <summary>Returns the date of this machine, in UTC ticks.</summary>
    public Func<long> Date { get; init; } = AgreedDate.SystemDate;

    /// <summary>
    /// The certificate files for https peer URLs, or null if this member has no certificate for peers.
    /// </summary>
    public TlsFiles? Tls { get; init; }

    public required ChannelSettings Channels { get; init; }

    /// <summary>
    /// The deadline for all of closing, whatever hangs, in nanoseconds. It is about half of the five seconds that a
    /// stop may take, because the other half belongs to the program that embeds the node (rule N5). Connections that
    /// hang in the kernel may add half a second.
    /// </summary>
    public long CloseLimit { get; init; } = 2_200_000_000;

    /// <summary>
    /// How long a member must be silent before another directory may take its name (rule E1), or its address
    /// (rule E15).
    /// </summary>
    public TimeSpan Silence { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long an empty directory listens for the members of an existing cluster before it forms or joins one
    /// (rule N6). If it is null, <see cref="ChannelSettings.CallLimit"/> applies.
    /// </summary>
    public TimeSpan? ListenTime { get; init; }

    /// <summary>How long a voter must have been healthy before leadership moves to its datacenter (rule E8).</summary>
    public TimeSpan LeaderHealth { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a member with a damaged directory waits for a quorum of the others before its start fails. Its
    /// supervisor is expected to start it again.
    /// </summary>
    public TimeSpan SeekLimit { get; init; } = TimeSpan.FromSeconds(30);
}
