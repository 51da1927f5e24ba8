using Loom.Core.Values;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Testing.Clock;

namespace Loom.Testing.Cluster;

/// <summary>
/// The cluster behind <see cref="LoomTestStore"/> and <see cref="LoomTestCluster"/>: one voter in each datacenter, the
/// test's clock, and the faults that a test can inject.
/// </summary>
/// <remarks>
/// One lock guards all of it, and no code of the application runs under that lock. Each call first applies the writes
/// that are in flight, so that a fault or an advance of the clock never overtakes an earlier write.
/// </remarks>
internal sealed class MemoryCluster : IAsyncDisposable
{
    private static readonly DateTimeOffset DefaultStart = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly Lock gate = new();
    private readonly LoomOptions options;
    private readonly ConsensusLoop loop;
    private readonly WritesInFlight writes;
    private readonly TestClock clock;
    private readonly MemberDisk[] disks;
    private readonly Dictionary<MemberDisk, RunningMember> running = [];
    private bool disposed;

    public MemoryCluster(IReadOnlyList<string> datacenters, LoomOptions? options, DateTimeOffset? start)
    {
        ValueFormat.ReadsAllBack = true;
        this.options = Checked(options);
        loop = new ConsensusLoop(this.options.ToRaft(), datacenters.Count);
        writes = new WritesInFlight(gate);
        clock = new TestClock(start ?? DefaultStart, gate, Pass);
        Time = new ProcessTime(clock);
        Member[] members = [.. datacenters.Select(Voter)];
        Configuration initial = new(PlacementGoal.Majority, members, []) { FeatureLevel = FeatureLevel.Newest };
        disks = [.. members.Select(member => new MemberDisk(member, initial))];
        lock (gate)
        {
            Start(disks, afterFault: false);
        }
    }

    /// <summary>The clock of the test itself, which is never paused.</summary>
    public TimeProvider Time { get; }

    public TestClock Clock => clock;

    public string? Leader => Locked(() => loop.Leader?.Disk.Member.Datacenter);

    public LoomStore StoreOf(string datacenter) => Locked(() => Running(datacenter).Store);

    public LoomTestProcess StartProcess(string datacenter) => Locked(() => Running(datacenter).StartProcess());

    public Task AdvanceAsync(TimeSpan by, bool runsJobs, CancellationToken cancellationToken) =>
        Locked(() => clock.AdvanceAsync(by, runsJobs, cancellationToken));

    public void Cut(string datacenter) => Fault(() => loop.Network.Cut(Find(datacenter).Member.Id));

    public void CutDuringNextWrite(string datacenter) =>
        Locked(() => Running(datacenter).Node.CutsDuringNextWrite = true);

    public void Heal(IEnumerable<string> datacenters) =>
        Fault(() =>
        {
            foreach (MemberDisk disk in datacenters.Select(Find))
            {
                loop.Network.Heal(disk.Member.Id);
                running.GetValueOrDefault(disk)?.Node.CutsDuringNextWrite = false;
            }
        });

    public Task KillAsync(string datacenter)
    {
        RunningMember? killed = null;
        Fault(() =>
        {
            killed = Running(datacenter);
            running.Remove(Find(datacenter));
            killed.Crash();
        });
        return killed!.DisposeAsync().AsTask();
    }

    public LoomStore Restart(string datacenter) =>
        Locked(() =>
        {
            MemberDisk disk = Find(datacenter);
            if (running.ContainsKey(disk))
            {
                throw new InvalidOperationException($"The datacenter '{datacenter}' runs. Call KillAsync first.");
            }

            Start([disk], afterFault: true);
            return running[disk].Store;
        });

    public async ValueTask DisposeAsync()
    {
        RunningMember[] last;
        lock (gate)
        {
            writes.Execute();
            disposed = true;
            last = [.. running.Values];
            running.Clear();
            Array.ForEach(last, static member => member.Crash());
        }

        await Task.WhenAll(last.Select(static member => member.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    private static Member Voter(string datacenter, int position) =>
        new(new MemberId((ulong)position + 1), 1, datacenter, datacenter, MemberRole.Voter, [], []);

    /// <summary>
    /// Returns a validated copy of the options. It resets those for members and files, so that a test can pass the
    /// application's own options.
    /// </summary>
    private static LoomOptions Checked(LoomOptions? options)
    {
        LoomOptions defaults = new();
        LoomOptions copy = (options ?? defaults).Copy();
        copy.Name = defaults.Name;
        copy.Datacenter = null;
        copy.DataDirectory = defaults.DataDirectory;
        copy.InitialCluster = [];
        copy.JoinOnly = false;
        copy.ListenPeerUrls = [];
        copy.PeerTls = null;
        copy.PlacementGoal = PlacementGoal.Majority;
        copy.PreferredDatacenters = [];
        copy.ReadLeases = false;
        copy.ReadLeasePrefixes = [];
        return copy.Errors() is { Count: > 0 } faults
            ? throw new ArgumentException("The options cannot be used. " + string.Join(" ", faults), nameof(options))
            : copy;
    }

    private void Start(MemberDisk[] started, bool afterFault)
    {
        SteppedMember[] members =
        [
            .. started.Select(disk => new SteppedMember(disk, options.ToRaft(), loop.LeaseTime, loop.Now)),
        ];
        Array.ForEach(members, loop.Network.Attach);
        loop.Settle(afterFault);
        foreach (SteppedMember member in members)
        {
            LoomOptions own = options.Copy();
            own.Name = own.Datacenter = member.Disk.Member.Datacenter;
            running.Add(member.Disk, new RunningMember(member, loop, writes, clock, own));
        }
    }

    private long Pass(long ticks)
    {
        writes.Execute();
        return loop.Pass(ticks, clock.UtcNow);
    }

    private MemberDisk Find(string datacenter) =>
        Array.Find(disks, disk => disk.Member.Datacenter == datacenter)
        ?? throw new ArgumentException(
            $"There is no datacenter '{datacenter}'. Name one of: {string.Join(", ", disks.Select(disk => disk.Member.Datacenter))}.",
            nameof(datacenter)
        );

    private RunningMember Running(string datacenter) =>
        running.GetValueOrDefault(Find(datacenter))
        ?? throw new InvalidOperationException($"The datacenter '{datacenter}' was killed. Call Restart first.");

    private void Fault(Action change) =>
        Locked(() =>
        {
            change();
            loop.Settle(afterFault: true);
            return true;
        });

    private T Locked<T>(Func<T> act)
    {
        lock (gate)
        {
            writes.Execute();
            return disposed
                ? throw new ObjectDisposedException(null, "The test store or test cluster is disposed of.")
                : act();
        }
    }
}
