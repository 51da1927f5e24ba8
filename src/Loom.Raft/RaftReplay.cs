using Loom.Platform;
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
/// Damaged entries come from the logs of other directories. Where the end of the log is lost, the newest checkpoint is left. One thread.
/// </summary>
internal sealed class RaftReplay(
    IStoredLog? log,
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
    public long LastIndex { get; private set; }

    /// <summary>The entry that needs a lost value (S9), once the replay has met it. The replay ends before it.</summary>
    public long? BlockedIndex { get; private set; }

    /// <summary>Its term.</summary>
    public long LastTerm => log?.State.Terms.TermAt(LastIndex) ?? AppliedTerm;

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

    /// <summary>The first damaged entry that no directory has a copy of. The replay ends before it. Null: there is none.</summary>
    public long? LostIndex { get; private init; }

    /// <summary>Entries of other directories were needed.</summary>
    public bool HasCopies => log is DamagedLog { Copied: > 0 };

    private IReadOnlyList<ConfigurationAt> Configurations { get; } = configurations;

    /// <summary>Opens the machine at the directory's newest state.</summary>
    /// <exception cref="RaftException">There is no state that can be used.</exception>
    internal static RaftReplay Open(
        IFileSystem files,
        string path,
        IEnumerable<string> others,
        IReplicatedStateMachine machine
    )
    {
        MemberIdentity? identity = Try(() => MemberIdentity.Read(files, path));
        LogIdentity? known = identity is null ? null : new LogIdentity(identity.ClusterId, identity.Id);
        IStoredLog? log = identity is { IsFormed: false }
            ? null
            : Try<IStoredLog>(() => StoredLog.Open(files, $"{path}/raft", known))
                ?? Try(() => Gather(files, path, others, known));
        try
        {
            if ((log?.Identity ?? known) is not { ClusterId: not 0 } whose)
            {
                throw NoState(path, "it belongs to no cluster yet, or does not say to which");
            }

            Applier applier = new(machine, new SessionTable());
            OpenNewest(applier, whose, log);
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

            long? lost = (log as DamagedLog)
                ?.Missing.TakeWhile(index => index > applier.AppliedIndex)
                .Min(index => (long?)index);
            long last = lost - 1 ?? log?.State.LastIndex ?? applier.AppliedIndex;
            return new RaftReplay(
                log,
                whose,
                applier,
                log?.Configurations ?? Alone(whose, identity, applier.AppliedIndex)
            )
            {
                LeftOut = leftOut,
                LostIndex = lost,
                CommittedIndex = Math.Max(Math.Min(log?.State.CommitHint ?? 0, last), applier.AppliedIndex),
                LastIndex = last,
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
            ApplyWork work = new(log.Read(AppliedIndex + 1, Math.Min(index, LastIndex), BatchBytes), []);
            while (!applier.TryReserve(work, out _) && applier.LacksData)
            {
                if (work.Entries.Count == 1)
                {
                    (BlockedIndex, LastIndex) = (AppliedIndex + 1, AppliedIndex);
                    return;
                }
                (work, _) = work.SplitAt((work.Entries.Count + 1) / 2);
            }
            _ = applier.ApplyBatch(work);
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
            RandomId.Next() | 1,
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

    private static DamagedLog? Gather(IFileSystem files, string path, IEnumerable<string> others, LogIdentity? known)
    {
        DamagedLog? log = DamagedLog.Examine(files, $"{path}/raft", known);
        foreach (string other in others)
        {
            _ = log?.Fill(wanted => Try(() => LogCopies.Find(files, $"{other}/raft", log.Identity.ClusterId, wanted)));
        }
        return log;
    }

    /// <summary>The newest state behind all damage; else one from which the log goes on; else any.</summary>
    private static void OpenNewest(Applier applier, LogIdentity whose, IStoredLog? log)
    {
        long[] bases = log is null ? [] : [(log as DamagedLog)?.WholeAfter ?? log.State.BaseIndex, log.State.BaseIndex];
        foreach (long least in bases.Distinct())
        {
            try
            {
                _ = applier.Open(new StateOrigin(whose.ClusterId, whose.MemberId, least, log!.State.LastIndex));
                return;
            }
            catch (SnapshotNeededException)
            {
                // The next choice holds less.
            }
        }
        _ = applier.Open(new StateOrigin(whose.ClusterId, whose.MemberId, 0, long.MaxValue));
    }

    /// <summary>L9: the log goes on from the state. Otherwise the state alone is what was committed.</summary>
    private static bool LeadsOn(IStoredLog log, Applier applier) =>
        applier.AppliedIndex <= log.State.LastIndex
        && applier.AppliedIndex >= log.State.BaseIndex
        && log.Configurations.Any(at => at.Index <= applier.AppliedIndex)
        && (applier.AppliedIndex == 0 || log.State.Terms.TermAt(applier.AppliedIndex) == applier.AppliedTerm);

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
