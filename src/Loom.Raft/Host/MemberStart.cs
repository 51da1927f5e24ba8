using System.Runtime.ExceptionServices;
using Loom.Raft.Bootstrap;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>Takes a process from its data directory to a running member (rules E1 and N5).</summary>
/// <remarks>
/// A formed member first asks the others whether its directory is as up to date as they remember. An empty directory
/// forms the cluster with the others, or joins the one that has formed without it. A damaged log is repaired, or the
/// directory is replaced. Each path ends with an open log, from which a <see cref="RunningReplica"/> is built.
/// </remarks>
internal sealed class MemberStart : IDisposable
{
    private const long TickInterval = 50_000_000;

    private readonly HostContext context;
    private readonly ILogger log;
    private readonly IReplicatedStateMachine machine;
    private readonly IPeerEvents events;
    private readonly MemberDirectory directory;
    private readonly FormationCheck check;
    private volatile MemberPeers peers;
    private long formedAt;
    private long listenUntil;

    /// <summary>The log that was opened or created, until a replica takes it over.</summary>
    private RecoveredLog? found;

    /// <summary>
    /// Opens the parts whose errors the caller should get at once: the data directory, the identity, the log and the
    /// listening address. Nothing runs until <see cref="Resume"/>.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption. The message says what to do.</exception>
    public MemberStart(HostContext context, IReplicatedStateMachine machine, IPeerEvents events)
    {
        this.context = context;
        log = context.Log;
        this.machine = machine;
        this.events = events;
        HostSettings settings = context.Settings;
        directory = NamingTheVersion(() =>
            MemberDirectory.Open(settings.Files, settings.Options, settings.Seed, settings.AcquireDirectory)
        );
        check = new FormationCheck(context);
        try
        {
            LogSummary? summary = directory.Damage is null ? NamingTheVersion(OpenDirectory) : null;
            RecoveredCommit = Math.Max(summary?.CommitHint ?? 0, found?.Log.BaseIndex ?? 0);
            peers = new MemberPeers(context, directory, summary, events);
            Board = new StatusBoard(directory.Identity.Id, peers.Configuration);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// The index up to which the log was known to be committed at this start, or 0 if there was no log.
    /// </summary>
    public long RecoveredCommit { get; }

    public StatusBoard Board { get; }

    /// <summary>The cluster token that is stored in the directory.</summary>
    public string Token => directory.Identity.Token;

    /// <summary>Whether this member's cluster is a restored copy of another one.</summary>
    public RestoreKind RestoreKind => RestoreOrigin.KindOf(directory.Identity.Origin);

    /// <summary>
    /// How long an empty directory listens for an existing cluster before it decides anything, in nanoseconds
    /// (rule N6).
    /// </summary>
    public long ListenTime => context.Settings.ListenTime?.Ticks * 100 ?? context.Settings.Channels.CallLimit;

    private bool IsListedAlone => context.Options.InitialCluster.Count <= 1;

    public MemberPeers Peers => peers;

    /// <summary>
    /// The time at which this member learned that its cluster has formed, and began to open its state. It is 0 before
    /// that, and if the member was already formed when it started.
    /// </summary>
    public long FormedAt => Interlocked.Read(ref formedAt);

    /// <summary>Opens the peer port, and brings up the replica if the member already belongs to a cluster.</summary>
    /// <returns>
    /// The replica, or null if the cluster has yet to form. <see cref="AwaitCluster"/> then waits for that.
    /// </returns>
    /// <exception cref="RaftException">Corruption: the directory is damaged or out of date, and the other members
    /// cannot do without it now.</exception>
    public RunningReplica? Resume(CancellationToken cancellationToken)
    {
        OpenPort();
        if (directory.Repair is var (damaged, met))
        {
            RepairLog(damaged, met, cancellationToken);
        }
        if (found is not null)
        {
            AskTheOthers(cancellationToken);
        }
        else if (IsListedAlone && directory.Damage is null)
        {
            FormAlone(cancellationToken);
        }
        if (directory.Damage is { } damage)
        {
            return Open(StartOver(damage, cancellationToken));
        }
        return found is { } confirmed ? Open(confirmed) : null;
    }

    /// <summary>
    /// Blocks the loop's thread until this member has formed or joined a cluster. Returns the replica, or null if the
    /// member closes first.
    /// </summary>
    public RunningReplica? AwaitCluster()
    {
        string? said = null;
        while (!context.IsStopping)
        {
            // The loop does not take events yet, so look for a failure here.
            if (context.Inbox.Failure() is { } failure)
            {
                ExceptionDispatchInfo.Throw(failure);
            }
            bool isListening = Listen();
            ClusterFormation formation = peers.Formation;
            bool isChecking = check.Advance(formation);
            if (formation.Decided is { } decided)
            {
                _ = Interlocked.Exchange(ref formedAt, context.Now());
                return Open(Form(decided));
            }
            if (formation.Joining is { } decision)
            {
                _ = Interlocked.Exchange(ref formedAt, context.Now());
                return Open(Join(decision));
            }
            if (formation.Wanted is { } proposal)
            {
                // Flush the proposal first, and only then announce it, to all members at once. That starts the second
                // step of formation (rule E1).
                directory.Propose(proposal);
                formation.Hold(proposal);
                peers.Transport.Redial();
                continue;
            }
            string? obstacle = formation.Problem;
            if (obstacle != said && !formation.IsRefused && (obstacle is null || obstacle != check.Obstacle))
            {
                context.PeerLog.LogInformation(RaftEvents.Forming, "Forming: {Problem}", said = obstacle);
            }
            _ = context.Wake.Wait(isListening || isChecking ? TickInterval : 1_000_000_000);
        }
        return null;
    }

    /// <summary>
    /// Answers another member's request for copies of entries (<see cref="LogSources"/>). Any thread may call it.
    /// </summary>
    public byte[] RespondWithEntries(ReadOnlySpan<byte> request) =>
        directory.FindEntries(WantedEntries.Decode(request)).Encode();

    /// <summary>Searches the files of the log for entries. Any thread may call it.</summary>
    public LogCopies FindEntries(WantedEntries wanted) => directory.FindEntries(wanted);

    /// <summary>
    /// Closes and unlocks the directory. Call it last, when no thread of this member writes there any more.
    /// </summary>
    public void Dispose()
    {
        if (found is { } unused)
        {
            _ = context.TryClose("log", unused.Log.Dispose);
        }
        check.Dispose();
        directory.Dispose();
    }

    /// <summary>
    /// Opens the log, if there is one. Each check that may refuse the directory for its version comes before the first
    /// change of a file (rule L13).
    /// </summary>
    private LogSummary? OpenDirectory()
    {
        if (machine.Stored is { } stored)
        {
            directory.CheckVersion(stored);
        }
        if (!directory.Identity.IsFormed)
        {
            return null;
        }

        found = directory.OpenLog();
        LogSummary? summary = found?.Summary ?? SummaryOf(directory.Repair?.Log);
        if (directory.Damage is null)
        {
            directory.RecordStart();
        }
        return summary;
    }

    /// <summary>Runs a step that reads the directory. If that meets another version's files, the error names that version.</summary>
    private T NamingTheVersion<T>(Func<T> step)
    {
        try
        {
            return step();
        }
        catch (RaftException e) when (e.OtherVersion is { } other)
        {
            throw VersionFile.Refusal(context.Settings.Files, context.Options.DataDirectory.TrimEnd('/'), other);
        }
    }

    private RunningReplica Open(RecoveredLog from)
    {
        found = null;
        return new ReplicaOpening(context, directory, peers, Board, machine).Open(from);
    }

    /// <summary>
    /// Summarizes a damaged log for the handshake. If none of its configurations is intact, the options say where the
    /// other members are.
    /// </summary>
    private LogSummary? SummaryOf(DamagedLog? damaged) =>
        damaged is null
            ? null
            : new(
                damaged.Configurations is { Count: > 0 } known
                    ? known
                    : [new(0, InitialConfiguration.Of(context.Options, Token))],
                Math.Min(damaged.State.CommitHint, damaged.State.LastIndex),
                damaged.State.LastIndex
            );

    /// <summary>
    /// Repairs a damaged log. Afterwards either the log is open, or the directory counts as damaged and must not be
    /// used.
    /// </summary>
    private void RepairLog(DamagedLog damaged, CorruptionException met, CancellationToken cancellationToken)
    {
        bool knewMembers = damaged.Configurations.Count == damaged.State.Configurations.Count;
        damaged.Cover(machine.FindCheckpoint());
        LogRepair repair = new(context, peers, damaged, met);
        CorruptionException? lacking = repair.Gather(() => Check(cancellationToken), cancellationToken);
        if (peers.Formation.Accusation is { } what)
        {
            GiveUp(what);
            return;
        }
        if (lacking is null)
        {
            directory.RewriteLog(damaged);
            repair.Report();
            found = directory.OpenLog();
        }
        else
        {
            directory.Suspect(directory.MayRejoin ? lacking : throw lacking);
        }
        // If nothing that the others see has changed, keep the connections. They may be repairing their own logs over
        // them.
        if (found is null || !knewMembers)
        {
            IntroduceAnew(found);
        }
    }

    /// <summary>
    /// Forms a cluster of one member before opening the node returns, so that the caller gets any error, and not only
    /// the logger. It first waits to be dialled by other members, because its options may be those of a first member
    /// whose cluster has grown since (rule N6).
    /// </summary>
    private void FormAlone(CancellationToken cancellationToken)
    {
        while ((peers.HasPort && Listen()) || check.Advance(peers.Formation))
        {
            Check(cancellationToken);
        }
        if (!peers.HasPort && check.Obstacle is { } obstacle)
        {
            // Without a port no cluster can call this member, so there is nothing to wait for.
            throw RaftException.CannotOpen($"This member forms no cluster: {obstacle}.");
        }
        if (peers.Formation.Decided is { } decided)
        {
            _ = Form(decided);
        }
    }

    /// <summary>
    /// Tells each other voter what this directory holds, and gives the directory up if one of them remembers more. A
    /// voter that is not heard gets one election timeout to respond. The state machine is opened only afterwards, so
    /// that a directory is always given up as a whole.
    /// </summary>
    private void AskTheOthers(CancellationToken cancellationToken)
    {
        if (found is not { } doubted)
        {
            return;
        }
        ClusterFormation formation = peers.Formation;
        long until = context.Now() + context.Options.ElectionTimeout.Ticks * 100;
        while (
            (formation.Accusation ?? formation.Successor) is null && !formation.AllResponded && context.Now() < until
        )
        {
            Check(cancellationToken);
        }
        if (formation.Successor is { } successor)
        {
            throw RaftException.CannotOpen(directory.Mark(StopMark.Replaced, successor).Message);
        }
        if (formation.Accusation is not { } what)
        {
            return;
        }
        found = null;
        doubted.Log.Dispose();
        GiveUp(what);
    }

    /// <summary>Gives up this directory, because another member remembers more of it than it holds.</summary>
    private void GiveUp(string what)
    {
        // Record it on disk. It may take many starts until the others can do without this directory, and each start
        // raises its counter. So an old copy would soon be ahead of what they remember.
        directory.MarkForgotten(what);
        CorruptionException outOfDate = ForgottenMark.OutOfDate(directory.Path, what);
        if (!directory.MayRejoin)
        {
            throw outOfDate;
        }
        directory.Suspect(outOfDate);
        IntroduceAnew(null);
    }

    /// <summary>
    /// Replaces a directory that cannot be used. Once the other members have shown that they can do without it, it is
    /// set aside, and an empty one joins under a new id (rule E1).
    /// </summary>
    private RecoveredLog StartOver(CorruptionException damage, CancellationToken cancellationToken)
    {
        log.LogCritical(
            RaftEvents.DirectoryDamaged,
            "The data directory must not be used any more: {Damage} Asking the other members to be filled from them",
            damage.Message
        );
        long until = context.Now() + context.Settings.SeekLimit.Ticks * 100;
        JoinDecision? decision;
        while ((decision = peers.Formation.Joining) is null)
        {
            if (!Listen() && IsListedAlone && !peers.Formation.HasHeardOfCluster)
            {
                ExceptionDispatchInfo.Throw(damage);
            }
            if (context.Now() >= until)
            {
                throw new CorruptionException(
                    damage,
                    $"It cannot be filled from the others: {peers.Formation.Problem}.{RecoveryAdvice()}"
                );
            }
            Check(cancellationToken);
        }
        string aside = directory.SetAside();
        log.LogWarning(
            RaftEvents.DirectoryPutAside,
            "The damaged data directory is now {Aside}; {Directory} is a new one",
            aside,
            directory.Path
        );
        return Join(decision);
    }

    /// <summary>
    /// Returns the advice to consider a recovery, unless the cluster may have a leader, because a recovery would then
    /// start a second cluster. Members that refuse this one do not say whether they have a leader.
    /// </summary>
    private string RecoveryAdvice() =>
        peers.Formation.HeardOfLeader || peers.Formation.IsRefused
            ? ""
            : $" The members that it does not hear may be working: look on their machines. Only if a majority of the voters is lost for good, see what is left: loom recover {directory.Path}.";

    /// <summary>
    /// Acts on what a member without a cluster has learned from handshakes so far, such as the token or the voters'
    /// addresses. Returns true while it must keep waiting, because members of an existing cluster may still dial it.
    /// </summary>
    private bool Listen()
    {
        if (peers.Formation.LearnedToken is { } token)
        {
            directory.TakeToken(token);
            IntroduceAnew(null);
        }
        // A member that has responded may have named voters that are not in our list.
        if (peers.Formation.Guide is not null)
        {
            peers.Reconcile(keepFormer: false);
        }
        if (context.Now() < listenUntil)
        {
            return true;
        }
        peers.Formation.EndListening();
        return false;
    }

    private void OpenPort()
    {
        peers.Transport.Start();
        listenUntil = context.Now() + ListenTime;
    }

    private void Check(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (context.Inbox.Failure() is { } failure)
        {
            throw CallErrors.Failed(failure, WriteOutcome.NotApplied);
        }
        _ = context.Wake.Wait(TickInterval);
    }

    private RecoveredLog Form(Configuration initial)
    {
        if (
            directory.Restored is { List: var kept }
            && FirstSettings.Of(kept).Except(FirstSettings.Of(initial), StringComparer.Ordinal).ToArray()
                is [_, ..] lost
        )
        {
            log.LogWarning(
                RaftEvents.RestoredSettingsReplaced,
                "The flags or options of the voters replace these settings of the backup: {Settings}. To bring one back, run: loom config set NAME VALUE",
                string.Join(", ", lost)
            );
        }
        RecoveredLog made = found = directory.Form(initial);
        peers.Formation.Formed(directory.Identity.ClusterId, directory.Starts);
        log.LogInformation(
            RaftEvents.ClusterFormed,
            "The cluster {Cluster:x} is formed: {Members}",
            directory.Identity.ClusterId,
            string.Join(", ", initial.Members.Select(m => m.Name))
        );
        peers.Transport.Redial();
        return made;
    }

    /// <summary>
    /// Joins a cluster that has formed without this directory. The directory takes the id under which the cluster will
    /// admit it (rule E1).
    /// </summary>
    private RecoveredLog Join(JoinDecision decision)
    {
        RecoveredLog made = found = directory.Join(decision);
        log.LogWarning(
            RaftEvents.JoinsCluster,
            "The cluster {Cluster:x} has formed without this data directory: it joins as {Name} ({Id})",
            decision.ClusterId,
            directory.Identity.Name,
            directory.Identity.Id
        );
        IntroduceAnew(made);
        return made;
    }

    /// <summary>
    /// Restarts the transport, so that the others see the directory's current identity. The old transport is disposed
    /// first, because the port must be free before it is bound again.
    /// </summary>
    private void IntroduceAnew(RecoveredLog? made)
    {
        peers.Transport.Dispose();
        peers = new MemberPeers(context, directory, made?.Summary, events, peers.Formation.Guide);
        OpenPort();
    }
}
