using System.Security.Cryptography;
using Loom.Raft.DataDirectory;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;

namespace Loom.Raft;

/// <summary>
/// Applies the log of a stopped member to a state machine, up to the last entry. A leader with this log would commit
/// all of it, so this is the most that the directory can give. Nothing in the directory changes.
/// Where the log is damaged, what is left is the state of the newest checkpoint. One thread.
/// </summary>
internal sealed class RaftReplay(
    StoredLog? log,
    LogIdentity whose,
    Applier applier,
    IReadOnlyList<ConfigurationAt> configurations
) : IDisposable
{
    private const long BatchBytes = 4L << 20;

    /// <summary>Index of the last entry that is applied.</summary>
    public long AppliedIndex => applier.AppliedIndex;

    /// <summary>Its term.</summary>
    public long AppliedTerm => applier.AppliedTerm;

    /// <summary>
    /// Up to where the member knew entries to be committed, at the least. What its checkpoint holds was committed.
    /// </summary>
    public long CommittedIndex { get; private init; }

    /// <summary>Index of the last entry.</summary>
    public long LastIndex { get; private init; }

    /// <summary>Its term.</summary>
    public long LastTerm => log?.Terms.TermAt(LastIndex) ?? AppliedTerm;

    /// <summary>The cluster that the directory belongs to.</summary>
    public ulong ClusterId => whose.ClusterId;

    /// <summary>The member that the directory belongs to.</summary>
    public MemberId Member => whose.MemberId;

    /// <summary>The newest configuration in the log. Of a damaged log: the member alone.</summary>
    public Configuration Configuration => Configurations[^1].Configuration;

    /// <summary>
    /// Why the log is left out, and with it what it says of the other members; null: it is not. A member that was copying
    /// its state from another one has a log that does not go on from the state.
    /// </summary>
    public string? LeftOut { get; private init; }

    private IReadOnlyList<ConfigurationAt> Configurations { get; } = configurations;

    /// <summary>Opens the machine at the directory's newest state.</summary>
    /// <exception cref="RaftException">There is no state that can be used.</exception>
    internal static RaftReplay Open(IFileSystem files, string path, IReplicatedStateMachine machine)
    {
        MemberIdentity? identity = Try(() => MemberIdentity.Read(files, path));
        LogIdentity? known = identity is null ? null : new LogIdentity(identity.ClusterId, identity.Id);
        StoredLog? log = identity is { IsFormed: false }
            ? null
            : Try(() => StoredLog.Open(files, $"{path}/raft", known));
        try
        {
            if ((log?.Identity ?? known) is not { ClusterId: not 0 } whose)
            {
                throw NoState(path, "it belongs to no cluster yet, or does not say to which");
            }

            Applier applier = new(machine, new SessionTable());
            OpenNewest(applier, whose, log?.State);
            string? leftOut = log is null ? "its log is damaged" : null;
            if (log is not null && !LeadsOn(log, applier))
            {
                leftOut =
                    $"its log holds the entries from {log.State.BaseIndex + 1} to {log.State.LastIndex}, and its state ends at entry {applier.AppliedIndex}";
                log.Dispose();
                log = null;
            }

            if (log is null && applier.AppliedIndex == 0)
            {
                throw NoState(path, $"{leftOut}, and it has no checkpoint");
            }

            return new RaftReplay(
                log,
                whose,
                applier,
                log?.Configurations ?? Alone(whose, identity, applier.AppliedIndex)
            )
            {
                LeftOut = leftOut,
                CommittedIndex = Math.Max(
                    log is null ? 0 : Math.Min(log.State.CommitHint, log.State.LastIndex),
                    applier.AppliedIndex
                ),
                LastIndex = log?.State.LastIndex ?? applier.AppliedIndex,
            };
        }
        catch
        {
            log?.Dispose();
            throw;
        }
    }

    /// <summary>Applies the entries up to <paramref name="index"/>.</summary>
    /// <exception cref="RaftException">An entry is damaged, or of a newer version.</exception>
    public void ApplyTo(long index, CancellationToken cancellationToken = default)
    {
        while (log is not null && AppliedIndex < Math.Min(index, LastIndex))
        {
            cancellationToken.ThrowIfCancellationRequested();
            _ = applier.ApplyBatch(
                new ApplyWork(log.Read(AppliedIndex + 1, Math.Min(index, LastIndex), BatchBytes), [])
            );
        }
    }

    /// <summary>The state as it is now. Dispose of it before the machine closes.</summary>
    /// <param name="describe">Makes of the application's description the one that the snapshot carries.</param>
    /// <exception cref="RaftException">CannotOpen: nothing is applied.</exception>
    public RaftSnapshot Capture(Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> describe)
    {
        IStateSnapshot state = applier.Capture()
            ?? throw RaftException.CannotOpen("The log holds no entry, so there is no state.");
        SnapshotManifest manifest = new(
            BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)) | 1,
            ClusterId,
            Member,
            Math.Max(log?.State.HardState.Term ?? 0, AppliedTerm),
            state.At,
            Configurations.Last(at => at.Index <= state.At.Index),
            describe(state.Header)
        );
        return new RaftSnapshot(SnapshotManifestCodec.Encode(manifest), state);
    }

    public void Dispose() => log?.Dispose();

    /// <summary>The newest state from which the log goes on; where there is none, the newest.</summary>
    private static void OpenNewest(Applier applier, LogIdentity whose, StreamState? log)
    {
        try
        {
            _ = applier.Open(
                new StateOrigin(whose.ClusterId, whose.MemberId, log?.BaseIndex ?? 0, log?.LastIndex ?? long.MaxValue)
            );
        }
        catch (SnapshotNeededException)
        {
            _ = applier.Open(new StateOrigin(whose.ClusterId, whose.MemberId, 0, long.MaxValue));
        }
    }

    /// <summary>L9: the log goes on from the state. Otherwise the state alone is what was committed.</summary>
    private static bool LeadsOn(StoredLog log, Applier applier) =>
        applier.AppliedIndex <= log.State.LastIndex
        && applier.AppliedIndex >= log.State.BaseIndex
        && (applier.AppliedIndex == 0 || log.Terms.TermAt(applier.AppliedIndex) == applier.AppliedTerm);

    /// <summary>Without a log no configuration is known: the member stands for itself.</summary>
    private static ConfigurationAt[] Alone(LogIdentity whose, MemberIdentity? identity, long index)
    {
        string name = identity?.Name ?? whose.MemberId.ToString();
        Member self = new(whose.MemberId, identity?.Incarnation ?? 0, name, name, MemberRole.Voter, [], []);
        return [new ConfigurationAt(index, new Configuration(PlacementGoal.Majority, [self], []))];
    }

    /// <summary>What is damaged is in the report of the directory's examination.</summary>
    private static T? Try<T>(Func<T?> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is RaftException or IOException or InvalidDataException)
        {
            return null;
        }
    }

    private static RaftException NoState(string path, string why) =>
        RaftException.CannotOpen($"The directory {path} holds no state: {why}.");
}
