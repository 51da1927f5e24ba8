using System.Runtime.ExceptionServices;
using Loom.Raft.Bootstrap;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// How this process becomes a member (E1, N5). A formed member asks the others whether its directory is still what they
/// know of it; an empty one forms the cluster with them, or joins the one that has formed without it. Either way ends
/// in a log, and the log in a <see cref="RunningReplica"/>.
/// </summary>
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

    /// <summary>The log that was found or made, and that no replica has yet.</summary>
    private RecoveredLog? found;

    /// <summary>
    /// Opens what can be refused at once: directory, identity, log, address. Nothing runs before <see cref="Resume"/>.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption; the message says what to do.</exception>
    public MemberStart(HostContext context, IReplicatedStateMachine machine, IPeerEvents events)
    {
        (this.context, log, this.machine, this.events) = (context, context.Log, machine, events);
        HostSettings settings = context.Settings;
        directory = MemberDirectory.Open(settings.Files, settings.Options, settings.Seed, settings.AcquireDirectory);
        check = new FormationCheck(context);
        try
        {
            if (directory.Damage is null && directory.Identity.IsFormed)
            {
                found = directory.OpenLog();
            }
            LogSummary? summary = found?.Summary ?? SummaryOf(directory.Repair?.Log);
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

    /// <summary>How far the log that was found here was known to be committed; 0: none was found.</summary>
    public long RecoveredCommit { get; }

    public StatusBoard Board { get; }

    /// <summary>The token of the cluster, as the directory has it.</summary>
    public string Token => directory.Identity.Token;

    /// <summary>How long an empty directory listens before it decides anything (N6), in ns.</summary>
    public long ListenTime => context.Settings.ListenTime?.Ticks * 100 ?? context.Settings.Channels.CallLimit;

    private bool IsListedAlone => context.Options.InitialCluster.Count <= 1;

    public MemberPeers Peers => peers;

    /// <summary>
    /// When this member learned that its cluster has formed, and began to open its state; 0: it has not, or it was
    /// formed at the start.
    /// </summary>
    public long FormedAt => Interlocked.Read(ref formedAt);

    /// <summary>
    /// Lets the others speak to this member. Returns the replica if it belongs to a cluster already; null: the cluster
    /// has yet to form, and <see cref="AwaitCluster"/> waits for it.
    /// </summary>
    /// <exception cref="RaftException">Corruption: the directory is damaged or out of date, and the others cannot do
    /// without it now.</exception>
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

    /// <summary>Loop thread. Returns once the cluster has formed; null: the member closes before that.</summary>
    public RunningReplica? AwaitCluster()
    {
        string? said = null;
        while (!context.IsStopping)
        {
            // The loop does not take events yet, and a failure must not wait for it.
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
                // On disk first, then said, and said to all at once: that is the second step of formation (E1).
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

    /// <summary>The other end of <see cref="LogSources"/>. Any thread.</summary>
    public byte[] RespondWithEntries(ReadOnlySpan<byte> request) =>
        directory.FindEntries(WantedEntries.Decode(request)).Encode();

    /// <summary>Closes the directory. Last, when no thread of this member writes in it any more.</summary>
    public void Dispose()
    {
        if (found is { } unused)
        {
            _ = context.TryClose("log", unused.Log.Dispose);
        }
        check.Dispose();
        directory.Dispose();
    }

    private RunningReplica Open(RecoveredLog from)
    {
        found = null;
        return new ReplicaOpening(context, directory, peers, Board, machine).Open(from);
    }

    /// <summary>Where no configuration of the log has a copy, the options say where the others are.</summary>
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

    /// <summary>Ends with an open log, or with a directory that must not be used.</summary>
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
        // Otherwise the connections stay: the others may be repairing their logs over them.
        if (found is null || !knewMembers)
        {
            IntroduceAnew(found);
        }
    }

    /// <summary>
    /// A cluster of one forms before the open returns: what is wrong with it is the caller's to see, not the log's. But
    /// its flags may be those of a first member whose cluster has grown since (N6).
    /// </summary>
    private void FormAlone(CancellationToken cancellationToken)
    {
        while ((peers.HasPort && Listen()) || check.Advance(peers.Formation))
        {
            Check(cancellationToken);
        }
        if (!peers.HasPort && check.Obstacle is { } obstacle)
        {
            // No cluster can call this member, so it has nothing to wait for.
            throw RaftException.CannotOpen($"This member forms no cluster: {obstacle}.");
        }
        if (peers.Formation.Decided is { } decided)
        {
            _ = Form(decided);
        }
    }

    /// <summary>
    /// Before a formed member takes part it has told every other voter what its directory holds, and none remembers
    /// more of it; a voter that cannot be heard has an election timeout to speak. Only then the machine is opened: a
    /// directory that is given up is given up whole.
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

    /// <summary>Another member remembers more of this directory than it holds.</summary>
    private void GiveUp(string what)
    {
        // Written down, for it may take many starts until the others can do without this directory, and each of them
        // raises its counter: an old copy would soon be ahead of what they remember.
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
    /// The directory cannot be used: once the others have shown that they can do without it, it is put aside and an
    /// empty one joins under a new id (E1).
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
    /// A cluster that has a leader needs no recovery, which would begin a second one. Members that refuse this one do
    /// not tell it whether they have one.
    /// </summary>
    private string RecoveryAdvice() =>
        peers.Formation.HeardOfLeader || peers.Formation.IsRefused
            ? ""
            : $" The members that it does not hear may be working: look on their machines. Only if a majority of the voters is lost for good, see what is left: loom recover {directory.Path}.";

    /// <summary>Acts on what a directory without a cluster has heard. True: members may still be about to call.</summary>
    private bool Listen()
    {
        if (peers.Formation.LearnedToken is { } token)
        {
            directory.TakeToken(token);
            IntroduceAnew(null);
        }
        // A member that has responded may have named voters that the list lacks.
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
    /// The cluster has formed without this directory (E1): from now on it has the id under which it will be taken in.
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

    /// <summary>The others see the directory as it is now. The port must be free before it is bound again.</summary>
    private void IntroduceAnew(RecoveredLog? made)
    {
        peers.Transport.Dispose();
        peers = new MemberPeers(context, directory, made?.Summary, events, peers.Formation.Guide);
        OpenPort();
    }
}
