using System.Diagnostics;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Imports from a running etcd. It copies a snapshot, then the changes since, and finally switches the writes from etcd
/// to Loom (rule I3).
/// </summary>
/// <remarks>
/// For the switch, it fences etcd (<see cref="EtcdFence"/>), copies and verifies the last changes, and opens Loom. etcd
/// and Loom must never both take writes, so this run lifts its fence only if it knows that Loom has not opened.
/// </remarks>
internal sealed class LiveImport(EtcdSource source, EtcdFence fence, ImportTarget target, CommandSession session)
{
    private const int MaxSnapshots = 3;
    private const int MaxRounds = 10;
    private static readonly TimeSpan ShortRound = TimeSpan.FromMilliseconds(200);

    /// <summary>The id of the etcd cluster that is copied. It is 0 before the first call to etcd.</summary>
    public ulong EtcdCluster { get; private set; }

    /// <summary>
    /// Copies etcd into the Loom cluster, and keeps copying its changes, without ever switching the writes to Loom. It
    /// ends only with an exception.
    /// </summary>
    public async Task<ImportOutput> FollowAsync()
    {
        try
        {
            return await CopyAndFollowAsync();
        }
        catch (CommandException exception) when (target.HasBegun && ImportTarget.AsksForUser(exception))
        {
            // If another run has switched, Loom now has etcd's users and no longer tells us which run it serves. A
            // fence in etcd shows whether that has happened.
            if (await fence.FindAsync() is [])
            {
                throw;
            }

            throw new TakenOverException();
        }
    }

    private async Task<ImportOutput> CopyAndFollowAsync()
    {
        for (int tooOld = 0; tooOld < MaxSnapshots; tooOld++)
        {
            if (await CopyAsync() is var (snapshot, _))
            {
                tooOld = 0;
                using EtcdFollower follower = new(source, target, snapshot.Revision, session);
                await follower.FollowAsync();
            }

            session.Note("note: etcd has compacted changes that were not copied yet; reading it again");
        }

        throw CommandException.Failure(
            "the cluster is compacted further than etcd's snapshots are. Was etcd restored meanwhile? Loom stays closed",
            "stop all members, empty their data directories, and import again"
        );
    }

    public async Task<ImportOutput> SwitchAsync()
    {
        for (int i = 0; i < MaxSnapshots; i++)
        {
            if (await CopyAsync() is var (snapshot, copy))
            {
                using EtcdFollower follower = new(source, target, snapshot.Revision, session);
                if (await NearAsync(follower, snapshot) is { } leases)
                {
                    return await CutOverAsync(follower, snapshot, leases, copy);
                }
            }

            session.Note("note: etcd has compacted its history or changed its users meanwhile; reading it again");
        }

        throw CommandException.Failure(
            $"etcd compacted its history or changed its users during each of {MaxSnapshots} attempts. Nothing was switched",
            "pause its compaction and the changes of users, and run the command again"
        );
    }

    /// <summary>
    /// Downloads a snapshot of etcd, and copies it into the Loom cluster. Returns null if the snapshot is too old,
    /// because the Loom cluster is already compacted further.
    /// </summary>
    private async Task<(EtcdSnapshot Snapshot, SnapshotCopy Copy)?> CopyAsync()
    {
        ulong cluster = EtcdCluster = (await source.HeaderAsync()).ClusterId;
        SnapshotCopy.RequireTarget(await target.StatusAsync(), cluster);
        ulong[] fences = await fence.FindAsync();
        session.Note("reading a snapshot of etcd");
        using SnapshotFile file = await source.DownloadAsync();
        EtcdSnapshot snapshot = file.Read(needsHash: true, session);
        SnapshotCopy copy = new(snapshot, target, session);
        return await copy.RunAsync(cluster, BegunAsync) ? (snapshot, copy) : null;

        async Task BegunAsync()
        {
            source.Client.RetryFor = SnapshotCopy.RetryFor;
            foreach (ulong earlier in fences)
            {
                await fence.LiftAsync(earlier);
                session.Note("note: an earlier switch had stopped etcd's writes; they go on now");
            }
        }
    }

    /// <summary>
    /// Prepares the switch from etcd to Loom while etcd still takes writes, by doing the slow work: catching up,
    /// checking the copy and reading the leases. Returns the TTL of each of etcd's leases by id, or null if a new
    /// snapshot is needed.
    /// </summary>
    private async Task<Dictionary<long, long>?> NearAsync(EtcdFollower follower, EtcdSnapshot snapshot)
    {
        if (!await follower.CatchUpAsync() || await source.CountAsync(follower.Revision) is not { } keys)
        {
            return null;
        }

        ImportProof.Require("number of keys", follower.Revision, keys, (await target.StatusAsync()).Keys);
        Dictionary<long, long> leases = snapshot.Leases;
        for (int round = 1; ; round++)
        {
            long began = Stopwatch.GetTimestamp();
            leases = await source.LeasesAsync(leases);
            if (!await follower.CatchUpAsync())
            {
                return null;
            }

            await follower.ProveAsync();
            if (round == MaxRounds || Stopwatch.GetElapsedTime(began) < ShortRound)
            {
                return await HasSameUsersAsync(snapshot) ? leases : null;
            }
        }
    }

    private async Task<ImportOutput> CutOverAsync(
        EtcdFollower follower,
        EtcdSnapshot snapshot,
        Dictionary<long, long> leases,
        SnapshotCopy copy
    )
    {
        // No client can write during the switch, so retry only briefly.
        source.Client.RetryFor = target.Client.RetryFor = session.Client.Timeout;
        long began = Stopwatch.GetTimestamp();
        long keys;
        try
        {
            await fence.RaiseAsync();

            // A switch to another cluster may have raised its alarm at the same time.
            await fence.FindAsync();
            if (!await follower.CatchUpAsync() || !await HasSameUsersAsync(snapshot))
            {
                throw CommandException.Failure(
                    "etcd compacted its history or changed its users at the last moment",
                    "run the command again"
                );
            }

            await follower.ProveAsync();
            await target.GrantAsync(leases = await source.LeasesAsync(leases));
            ImportProof.Require(
                "revision",
                follower.Revision,
                (await source.HeaderAsync()).Revision,
                follower.Revision
            );
            keys = (await target.StatusAsync()).Keys;
        }
        catch
        {
            await ReopenEtcdAsync();
            throw;
        }

        await FinishAsync(follower.Revision, copy.EncodedUsers);
        return ImportOutput.Of(snapshot, copy.Users, follower.Revision, keys, leases.Count) with
        {
            PauseMilliseconds = (long)Stopwatch.GetElapsedTime(began).TotalMilliseconds,
        };
    }

    /// <summary>
    /// Ends the import from etcd, which opens Loom for clients. If that fails, etcd is allowed to take writes again
    /// only if Loom is known to have refused, because otherwise both might take writes.
    /// </summary>
    private async Task FinishAsync(long revision, byte[] users)
    {
        try
        {
            await target.FinishAsync(revision, users);
        }
        catch (CommandException exception)
            when (ImportTarget.IsRefusal(exception)
                || exception.Code == LoomError.NameOf(LoomErrorCode.AuthLimitExceeded)
                || exception.Code == LoomError.NameOf(LoomErrorCode.RootRoleMissing)
            )
        {
            await ReopenEtcdAsync();
            throw;
        }
        catch (Exception exception) when (exception is CommandException or OperationCanceledException)
        {
            throw new CommandException(
                ExitCode.OutcomeUnknown,
                $"it is not known whether Loom has opened: {exception.Message.TrimEnd('.')}. etcd takes no writes",
                "run the command again: it switches, or it says that the cluster has data and so has switched"
            );
        }
    }

    private async Task<bool> HasSameUsersAsync(EtcdSnapshot snapshot) =>
        await source.AuthAsync() is not { } now || now == (snapshot.Users.Revision, snapshot.Users.IsEnabled);

    private async Task ReopenEtcdAsync()
    {
        session.Progress.Clear();
        await session.Context.Error.WriteLineAsync(
            await fence.TryLiftOwnAsync()
                ? "note: this run has not switched, and has lifted its alarm in etcd"
                : "warning: this run has not switched, and etcd may still refuse writes; run the command again"
        );
    }
}
