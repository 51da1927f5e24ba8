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
/// Applies the log of a stopped member to a state machine, for recovery. It applies every entry, committed or not,
/// because a leader with this log would commit them all. So the result is the most that the directory can provide.
/// </summary>
/// <remarks>
/// Nothing in the directory changes. Damaged entries are taken from the logs of other directories. If the end of the
/// log is lost, only the newest checkpoint is used. One thread uses this class.
/// </remarks>
internal sealed class RaftReplay(
    IStoredLog? log,
    LogIdentity whose,
    Applier applier,
    IReadOnlyList<ConfigurationAt> configurations
) : IDisposable
{
    /// <summary>The index of the last applied entry.</summary>
    public long AppliedIndex => applier.AppliedIndex;

    /// <summary>The term of the last applied entry.</summary>
    public long AppliedTerm => applier.AppliedTerm;

    /// <summary>The terms of the applied entries, each with the process of its leader (rule H1).</summary>
    public IReadOnlyList<LeaderTerm> Terms => applier.Lineage.Terms;

    /// <summary>
    /// The index up to which the member knew its log to be committed. More may be committed. All that its checkpoint
    /// holds counts as committed.
    /// </summary>
    public long CommittedIndex { get; private init; }

    /// <summary>The index of the last entry that can be replayed.</summary>
    public long LastIndex { get; private set; }

    /// <summary>
    /// The index of an entry that needs a lost value, or null if the replay has met none. The replay ends before that
    /// entry (rule S9).
    /// </summary>
    public long? BlockedIndex { get; private set; }

    /// <summary>The term of the entry at <see cref="LastIndex"/>.</summary>
    public long LastTerm => log?.State.Terms.TermAt(LastIndex) ?? AppliedTerm;

    /// <summary>The id of the cluster to which the directory belongs.</summary>
    public ulong ClusterId => whose.ClusterId;

    /// <summary>The member that the directory belongs to.</summary>
    public MemberId Member => whose.MemberId;

    /// <summary>The newest configuration in the log. If the log is left out, it has only this member.</summary>
    public Configuration Configuration => Configurations[^1].Configuration;

    /// <summary>
    /// The reason why the log is not used, or null if it is. Without the log, the other members are unknown too. For
    /// example, a member that was copying a snapshot has a log that does not continue from its state.
    /// </summary>
    public string? LeftOut { get; private init; }

    /// <summary>
    /// The index of the first damaged entry of which no directory has a copy, or null if there is none. The replay ends
    /// before that entry.
    /// </summary>
    public long? LostIndex { get; private init; }

    /// <summary>True if entries had to be copied from other directories.</summary>
    public bool HasCopies => log is DamagedLog { Copied: > 0 };

    private IReadOnlyList<ConfigurationAt> Configurations { get; } = configurations;

    /// <summary>Opens the state machine at the directory's newest usable state.</summary>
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

            if (
                log is not null
                && AppliedMark.Read(files, $"{path}/raft", whose.ClusterId) is { } mark
                && mark.IsIn(log.State.BaseIndex, log.State.LastIndex, log.State.Terms.TermAt)
            )
            {
                mark.Demand(applier, path);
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
    /// <exception cref="RaftException">An entry is damaged or of a newer version, or the replay gives another state
    /// than the member had (rule L13).</exception>
    public void ApplyTo(long index, CancellationToken cancellationToken = default)
    {
        if (log is not null && !applier.TryApplyTo(log, Math.Min(index, LastIndex), cancellationToken))
        {
            BlockedIndex = AppliedIndex + 1;
            LastIndex = AppliedIndex;
        }
    }

    /// <summary>
    /// Returns a snapshot of the state that the replay has reached. Dispose the result before the state machine closes.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: nothing is applied.</exception>
    public RaftSnapshot Capture()
    {
        if (AppliedIndex == LastIndex)
        {
            // Damage may have ended the replay before the recorded hash. This state is then the most that is left.
            applier.Expect(default, otherwise: "");
        }

        IStateSnapshot state = applier.Capture()
            ?? throw RaftException.CannotOpen("The log holds no entry, so there is no state.");
        SnapshotManifest manifest = new(
            RandomId.Next() | 1,
            ClusterId,
            Member,
            Math.Max(log?.State.HardState.Term ?? 0, AppliedTerm),
            state.At,
            Configurations.Last(at => at.Index <= state.At.Index),
            state.Header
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

    /// <summary>
    /// Opens the best state that exists: one from after all damage in the log, or else one from which the log
    /// continues, or else any.
    /// </summary>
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
                // There is no such state. Try the next choice, which gives less.
            }
        }
        _ = applier.Open(new StateOrigin(whose.ClusterId, whose.MemberId, 0, long.MaxValue));
    }

    /// <summary>
    /// Returns whether the stored log continues from the index and term at which the state machine was opened (rule
    /// L9). If not, only the state counts as committed.
    /// </summary>
    private static bool LeadsOn(IStoredLog log, Applier applier) =>
        applier.AppliedIndex <= log.State.LastIndex
        && applier.AppliedIndex >= log.State.BaseIndex
        && log.Configurations.Any(at => at.Index <= applier.AppliedIndex)
        && (applier.AppliedIndex == 0 || log.State.Terms.TermAt(applier.AppliedIndex) == applier.AppliedTerm);

    /// <summary>Returns a configuration with only this member, because without a log no other is known.</summary>
    private static ConfigurationAt[] Alone(LogIdentity whose, MemberIdentity? identity, long index)
    {
        string name = identity?.Name ?? whose.MemberId.ToString();
        Member self = new(whose.MemberId, identity?.Incarnation ?? 0, name, name, MemberRole.Voter, [], []);
        return [new ConfigurationAt(index, new Configuration(PlacementGoal.Majority, [self], []))];
    }

    /// <summary>
    /// Returns the result of a read, or null if it fails. The directory's report says what is damaged.
    /// </summary>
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
