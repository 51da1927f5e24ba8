using Google.Protobuf;
using Loom.Client.Protos.Admin;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Copies a snapshot of etcd into the Loom cluster, and continues from wherever an interrupted <c>loom import</c> has
/// stopped.
/// </summary>
internal sealed class SnapshotCopy(EtcdSnapshot snapshot, ImportTarget target, CommandSession session)
{
    public static readonly TimeSpan RetryFor = TimeSpan.FromMinutes(10);

    /// <summary>The users and roles of the snapshot that are imported.</summary>
    public AuthState Users { get; private set; } = snapshot.Users;

    /// <summary>
    /// etcd's users and roles (<see cref="Users"/>), encoded for the request that ends the import. It is empty if there
    /// are no users and no roles.
    /// </summary>
    public byte[] EncodedUsers => Users is { Users.Count: 0, Roles.Count: 0 } ? [] : Users.Encode();

    /// <summary>
    /// Throws unless the Loom cluster is new, or holds an unfinished import from the same etcd cluster or snapshot
    /// file, whose id is <paramref name="source"/>.
    /// </summary>
    public static void RequireTarget(ImportStatusResponse status, ulong source)
    {
        if (status.Running && status.Source != source)
        {
            throw CommandException.Failure(
                $"the cluster holds a part of an import from another source ({status.Source:x}). Nothing was changed",
                "go on with that source; or stop all members, empty their data directories, and start them again"
            );
        }

        if (!status.Running && (status.Revision > MachineState.Initial.Revision || status.Leases > 0))
        {
            throw CommandException.Failure(
                $"the cluster has data: revision {status.Revision}, {status.Keys} keys, {status.Leases} leases. Nothing was changed",
                "import into a new cluster that no client has written to; if an import has finished here, nothing is left to do"
            );
        }
    }

    /// <summary>
    /// Copies etcd's snapshot into the Loom cluster, and verifies the copy by its hash. It calls
    /// <paramref name="begun"/> once the cluster accepts the requests of this <c>loom import</c>, and no longer those
    /// of an earlier one.
    /// </summary>
    /// <returns>False if the cluster is compacted further than the snapshot, so that a newer snapshot is
    /// needed.</returns>
    public async Task<bool> RunAsync(ulong source, Func<Task> begun)
    {
        ImportStatusResponse status = await target.StatusAsync();
        RequireTarget(status, source);
        ChooseUsers(status);
        RequireSpace(status);
        if (snapshot.MostPuts > status.MaxTxnOps)
        {
            session.Note(
                $"warning: etcd has taken a transaction of {snapshot.MostPuts} puts, and the cluster allows {status.MaxTxnOps} operations. "
                    + $"Before the clients come, start the members with etcd's --max-txn-ops, at least {snapshot.MostPuts}"
            );
        }

        status = await target.BeginAsync(source);
        target.Client.RetryFor = RetryFor;
        await begun();
        if (status.CompactRevision > Math.Max(snapshot.Compacted, MachineState.Initial.Revision))
        {
            return false;
        }

        session.Note(
            status.Revision == MachineState.Initial.Revision
                ? $"copying {snapshot.LiveKeys} keys and their history, up to revision {snapshot.Revision}"
                : $"going on after revision {status.Revision}"
        );
        target.Compacted = snapshot.Compacted;
        await CopyAsync(
            status.Revision <= snapshot.Compacted ? await target.KeysAsync(key => !snapshot.HasSurvivor(key.Span)) : []
        );
        session.Progress.Show("comparing", null);
        ImportProof.Require("hash", snapshot.Revision, snapshot.Hash, await target.HashAsync(snapshot.Revision));
        session.Note($"equal at revision {snapshot.Revision}: both have the hash {snapshot.Hash}");
        return true;
    }

    private void ChooseUsers(ImportStatusResponse status)
    {
        // Do not trust the users of an etcd without authentication: any caller could have added one with the role root.
        if (status.UsersEnabled && !Users.IsEnabled && EncodedUsers.Length > 0)
        {
            session.Note(
                "note: authentication is enabled in Loom and not in etcd, so etcd's users and roles are left out"
            );
            Users = AuthState.Initial;
        }

        if (
            Users.IsEnabled
            && !Users.Users.Any(user => user.IsRoot && (user.HasPassword || user.Name == status.CertifiedUser))
        )
        {
            throw CommandException.Failure(
                "no user of etcd with the role root has a password, and no certificate names you as one. The import would lock you out. Nothing was changed",
                "start the members with --client-cert-auth, and call with root's certificate; or give etcd a user with the role root and a password"
            );
        }
    }

    private void RequireSpace(ImportStatusResponse status)
    {
        int largest = Math.Max(snapshot.LargestBytes + ImportedRecord.OverheadBytes, EncodedUsers.Length);
        if (largest + ImportTarget.FrameBytes > status.MaxStepBytes)
        {
            throw CommandException.Failure(
                $"etcd has a record of {largest} bytes, which is too large for the cluster. Nothing was changed",
                "start the members with at least etcd's --max-request-bytes"
            );
        }

        if (status.QuotaBytes > 0 && snapshot.StateBytes >= status.QuotaBytes)
        {
            throw CommandException.Failure(
                $"etcd's keys and history need {snapshot.StateBytes} bytes, and the quota is {status.QuotaBytes}. Nothing was changed",
                "raise the quota with loom config set quota SIZE, or compact etcd"
            );
        }
    }

    /// <summary>
    /// Sends the key versions in etcd's snapshot that the Loom cluster lacks, and then compacts that cluster as etcd
    /// was compacted.
    /// </summary>
    /// <param name="deleted">The keys that etcd has deleted since an interrupted run, and whose tombstones its
    /// compaction has dropped.</param>
    private async Task CopyAsync(List<ByteString> deleted)
    {
        long resumed = target.Next.Main;
        long count = 0;
        foreach (ImportedRecord record in snapshot.Kept())
        {
            if (deleted.Count > 0 && record.Main > resumed)
            {
                await DeleteAsync(deleted);
            }

            await target.AddAsync(record);
            if (++count % 4096 == 0)
            {
                session.CancellationToken.ThrowIfCancellationRequested();
                session.Progress.Show("copying", (double)count / snapshot.Records, $"revision {record.Main}");
            }
        }

        await DeleteAsync(deleted);
        await target.CompactAsync();
    }

    /// <summary>
    /// Deletes keys that etcd has deleted since an earlier import was interrupted, and clears the list. Their
    /// tombstones go after the last change of the revision at which that import stopped, and the compaction drops them
    /// too.
    /// </summary>
    private async Task DeleteAsync(List<ByteString> keys)
    {
        foreach (ByteString key in keys)
        {
            await target.AddAsync(new(target.Next.Main, target.Next.Sub, key.Memory));
        }

        keys.Clear();
    }
}
