using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>One member with the driver's tasks: disk, applier, clock.</summary>
internal sealed class ReplicaNode
{
    private readonly ReplicaCluster cluster;
    private readonly Queue<object> works = new();
    private bool flushing;
    private bool fetching;
    private int transfers;
    private int worksSinceCheckpoint;
    private bool applying;
    private long wakeAt = long.MaxValue;

    public ReplicaNode(ReplicaCluster cluster, int number, MemoryReplicaLog log, TallyDisk disk, ulong incarnation)
    {
        this.cluster = cluster;
        Number = number;
        Incarnation = incarnation;
        Log = log;
        ReplicaOptions options = cluster.Configure(
            new ReplicaOptions
            {
                Id = Id,
                Incarnation = incarnation,
                Seed = (ulong)number * 77,
                ClusterId = 5,
            }
        );
        Machine = new TallyMachine(disk);
        Sessions = new SessionTable(cluster.MaxSessions, SessionTable.MaxOutcomes);
        Applier = new Applier(Machine, Sessions)
        {
            MarkInterval = 64,
            MarkPeriod = options.IdleReportInterval,
            Observer = (index, hash) => Hashes[index] = hash,
        };
        OpenedState opened = Open(new StateOrigin(5, Id, log.BaseIndex, log.LastIndex));
        RaftCoreOptions coreOptions = new()
        {
            Self = Id,
            Incarnation = incarnation,
            Seed = (ulong)number + 1,
            RoundTripTo = id => cluster.Delay(number, (int)id.Value - 1) + cluster.Delay((int)id.Value - 1, number),
            LeaseScopeTest = EntryScope.TestOf(static text => new TallyScope(text)),
        };
        RaftCore core = new(
            coreOptions,
            log,
            log.HardState,
            Math.Max(log.CommitHint, opened.Index),
            log.Configurations(cluster.Configuration),
            log.LastClusterTime,
            cluster.Now
        );
        Replica = new ReplicaCore(options, core, log, opened);
        Handle(Awake.Instance);
    }

    public int Number { get; }

    public ulong Incarnation { get; }

    public MemberId Id => new((ulong)Number + 1);

    public bool Alive { get; set; } = true;

    public MemoryReplicaLog Log { get; }

    public TallyMachine Machine { get; }

    /// <summary>States that took the place of this one.</summary>
    public int Installed { get; private set; }

    public SessionTable Sessions { get; }

    public Applier Applier { get; }

    public ReplicaCore Replica { get; }

    public SortedDictionary<long, UInt128> Hashes { get; } = [];

    public List<ProposalCompletion> Proposals { get; } = [];

    public List<MembershipCompletion> Changes { get; } = [];

    public List<ReadCompletion> Reads { get; } = [];

    public List<TransferCompletion> Transfers { get; } = [];

    /// <summary>Until this time the process takes no event. Then its timer comes first, and the rest a moment later.</summary>
    public long PausedUntil { get; set; }

    public bool HoldApplier { get; set; }

    public bool HoldDisk { get; set; }

    public long FlushMilliseconds { get; set; } = 1;

    public Exception? DiskError { get; set; }

    public int MessagesSent { get; private set; }

    /// <summary>Writes acknowledged anywhere so far: noted by every read at its start.</summary>
    public Func<int> AcknowledgedCount { get; set; } = () => 0;

    public Action<long>? Acknowledged { get; set; }

    /// <summary>Told (acknowledged at the start, read index) of every barrier that holds.</summary>
    public Action<int, long>? ReadDone { get; set; }

    /// <summary>Proposes a number.</summary>
    public ProposalRequest Propose(long number, long milliseconds = 30_000, bool isReserved = false)
    {
        ProposalRequest request = new(
            TallyMachine.Payload(number),
            cluster.Now + (milliseconds * ReplicaCluster.Millisecond),
            isReserved,
            number
        );
        Handle(new ProposalRequested(request));
        return request;
    }

    /// <summary>Proposes so many numbers in one entry, from <paramref name="first"/> on.</summary>
    public ProposalRequest Share(long first, int count, long milliseconds = 30_000)
    {
        long deadline = cluster.Now + (milliseconds * ReplicaCluster.Millisecond);
        ProposalRequest request = new(TallyMachine.Payload(first), deadline, caller: first) { MayShare = true };
        for (long number = first + 1; number < first + count; number++)
        {
            Assert.That(request.Join(TallyMachine.Payload(number), false, number, 0), Is.EqualTo(number - first));
        }

        Handle(new ProposalRequested(request));
        return request;
    }

    public ReadRequest Read(long milliseconds = 30_000)
    {
        ReadRequest request = new(cluster.Now + (milliseconds * ReplicaCluster.Millisecond), AcknowledgedCount());
        Handle(new ReadRequested(request));
        return request;
    }

    public ProposalCompletion? CompletionOf(ProposalRequest request, int part = 0)
    {
        List<ProposalCompletion> found = Proposals.Where(c => c.Request == request && c.Part == part).ToList();
        Assert.That(found, Has.Count.LessThanOrEqualTo(1), "completed exactly once");
        return found.Count == 0 ? null : found[0];
    }

    public ReadCompletion? CompletionOf(ReadRequest request)
    {
        List<ReadCompletion> found = Reads.Where(c => c.Request == request).ToList();
        Assert.That(found, Has.Count.LessThanOrEqualTo(1), "completed exactly once");
        return found.Count == 0 ? null : found[0];
    }

    public void Handle(params ReplicaEvent[] events)
    {
        if (!Alive)
        {
            return;
        }

        if (cluster.Now < PausedUntil)
        {
            cluster.Schedule(PausedUntil - cluster.Now + (events is [Awake] ? 0 : 1000), () => Handle(events));
            return;
        }

        ReplicaEffects effects = Replica.Step(cluster.Now, events);
        MessagesSent += effects.Control.Count;
        effects.Control.ForEach(m => cluster.Deliver(Number, m.To, m));
        effects.Forward.ForEach(m => cluster.Deliver(Number, m.To, m));
        Proposals.AddRange(effects.Proposals);
        Changes.AddRange(effects.Changes);
        Reads.AddRange(effects.Reads);
        Observe(effects);
        Transfers.AddRange(effects.Transfers);
        effects.Apply.ForEach(works.Enqueue);
        if (effects.Install is { } install)
        {
            works.Enqueue(install);
        }

        effects.Captures.ForEach(works.Enqueue);
        effects.Discarded.ForEach(d => d.Installation.Dispose());
        if (effects.SnapshotWanted)
        {
            FetchIfWanted();
        }

        AssertOrder();
        if (effects.NextWake < wakeAt || wakeAt <= cluster.Now)
        {
            wakeAt = effects.NextWake;
            if (wakeAt != long.MaxValue)
            {
                cluster.Schedule(Math.Max(0, wakeAt - cluster.Now), WakeUp);
            }
        }

        ResumeDisk();
        ResumeApplier();
    }

    /// <summary>
    /// L9, but for the time in which the log stands on a snapshot that the applier has not switched to, or that is
    /// still to come.
    /// </summary>
    private void AssertOrder()
    {
        if (Replica.Failure is not null || Replica.Applied < Log.BaseIndex)
        {
            return;
        }

        long previous = Replica.PreviousCheckpointIndex > 0 ? Replica.PreviousCheckpointIndex : Replica.CheckpointIndex;
        Assert.That(Log.BaseIndex, Is.LessThanOrEqualTo(previous), "logStart ≤ previous checkpoint");
        Assert.That(
            Replica.PreviousCheckpointIndex,
            Is.LessThanOrEqualTo(Replica.CheckpointIndex),
            "previous ≤ checkpoint"
        );
        Assert.That(Replica.CheckpointIndex, Is.LessThanOrEqualTo(Replica.Applied), "checkpoint ≤ applied");
        Assert.That(
            Replica.Applied,
            Is.LessThanOrEqualTo(Math.Min(Replica.Core.Commit, Log.DurableIndex)),
            "applied ≤ min(committed, durable)"
        );
    }

    /// <summary>The state on the disk; none, if that cannot be used and a snapshot must come.</summary>
    private OpenedState Open(StateOrigin origin)
    {
        try
        {
            OpenedState opened = Applier.Open(origin);
            opened.Check(Log);
            return opened;
        }
        catch (SnapshotNeededException)
        {
            return Applier.Open(origin with { StartOver = true });
        }
    }

    public void FetchIfWanted()
    {
        if (Alive && !fetching && Replica.WantedSnapshot is not null)
        {
            fetching = true;
            cluster.Schedule(0, () =>
            {
                fetching = false;
                if (Alive && Replica.WantedSnapshot is not null)
                {
                    fetching = true;
                    cluster.Fetch(this);
                }
            });
        }
    }

    public int BeginTransfer() => ++transfers;

    /// <summary>A snapshot arrives, or the source had none, or nothing was heard of it.</summary>
    public void Receive(int transfer, CapturedSnapshot? captured)
    {
        if (transfer != transfers)
        {
            return;
        }

        transfers++;
        fetching = false;
        if (!Alive || captured is null)
        {
            FetchIfWanted();
            return;
        }

        SnapshotManifest manifest = captured.Manifest;
        IStateInstallation installation = Machine.BeginInstall(manifest.At, manifest.Header);
        ReadOnlyMemory<byte> cursor = default;
        while (captured.State.Read(cursor, 100) is { } chunk)
        {
            installation.Write(chunk);
            cursor = chunk.Cursor;
        }

        installation.Complete();
        Handle(new SnapshotCollected(manifest, installation));
        FetchIfWanted();
    }

    private void Observe(ReplicaEffects effects)
    {
        foreach (ReadCompletion completion in effects.Reads)
        {
            if (completion.Succeeded)
            {
                ReadDone?.Invoke((int)completion.Request.Caller!, completion.Index);
            }
        }

        foreach (ProposalCompletion completion in effects.Proposals)
        {
            if (completion.Succeeded && completion.Caller is long number)
            {
                Acknowledged?.Invoke(number);
            }
        }
    }

    private void WakeUp()
    {
        if (cluster.Now >= wakeAt)
        {
            Handle(Awake.Instance);
        }
    }

    public void ResumeDisk()
    {
        if (!flushing && !HoldDisk && Log.HasWork && Replica.Failure is null)
        {
            flushing = true;
            long sequence = Log.TakeBatch();
            cluster.Schedule(FlushMilliseconds * ReplicaCluster.Millisecond, () =>
            {
                flushing = false;
                Handle(new LogBatchCompleted(sequence, DiskError));
            });
        }
    }

    public void ResumeApplier()
    {
        if (!applying && !HoldApplier && works.TryDequeue(out object? work))
        {
            applying = true;
            cluster.Schedule(ReplicaCluster.Millisecond / 10, () =>
            {
                applying = false;
                if (Alive)
                {
                    ReplicaEvent done = ApplyNow(work);
                    CheckpointIfDue();
                    Handle(done);
                }
            });
        }
    }

    private void CheckpointIfDue()
    {
        if (cluster.CheckpointEvery == 0 || ++worksSinceCheckpoint < cluster.CheckpointEvery)
        {
            return;
        }

        long index = Applier.AppliedIndex;
        if (
            Applier.BeginCheckpoint(_ =>
                Handle(
                    new CheckpointTaken(
                        index,
                        Machine.Disk.Checkpoints.Count > 1 ? Machine.Disk.Checkpoints[0].At.Index : 0
                    )
                )
            )
        )
        {
            worksSinceCheckpoint = 0;
            cluster.Schedule(cluster.TransferTime() * ReplicaCluster.Millisecond / 4, () =>
            {
                if (Alive)
                {
                    Machine.FinishCheckpoint();
                }
            });
        }
    }

    private ReplicaEvent ApplyNow(object work)
    {
        try
        {
            switch (work)
            {
                case ApplyWork apply:
                    return new BatchApplied(Applier.ApplyBatch(apply));
                case InstallWork install:
                    Installed++;
                    return Applier.Switch(install);
                default:
                    return new StateCaptured(Applier.Capture(), ((CaptureRequested)work).Done);
            }
        }
        catch (Exception error) when (error is not AssertionException)
        {
            return new HostFailed(error);
        }
    }
}
