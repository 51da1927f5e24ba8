using Loom.Etcd.Protos;
using Loom.Store.Mvcc;
using EtcdKeyValue = Loom.Etcd.Protos.KeyValue;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Copies the changes that etcd has made after a snapshot to the Loom cluster, and verifies that they are stored as
/// etcd sent them.
/// </summary>
internal sealed class EtcdFollower(EtcdSource source, ImportTarget target, long revision, CommandSession session)
    : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly EtcdWatch watch = new(source.Client, revision);
    private long proven = revision;
    private uint sum;

    public long Revision => watch.Revision;

    /// <summary>
    /// Keeps copying etcd's changes and compactions. It returns only when etcd has compacted a change that is still
    /// needed.
    /// </summary>
    public async Task FollowAsync()
    {
        session.Note("following etcd; to switch, run the same command with --switch");
        while (await CatchUpAsync())
        {
            long compacted = await source.CompactedAsync(target.Compacted, Revision);
            if (compacted > target.Compacted)
            {
                target.Compacted = compacted;
                await target.CompactAsync();
            }

            session.Progress.Show("following", null, $"revision {Revision}, {(await target.StatusAsync()).Keys} keys");
            await Task.Delay(Interval, session.CancellationToken);
        }
    }

    /// <summary>Copies to the Loom cluster all changes that etcd has acknowledged until now.</summary>
    /// <returns>False if etcd has compacted a change that is still needed.</returns>
    public async Task<bool> CatchUpAsync()
    {
        long wanted = (await source.HeaderAsync()).Revision;
        if (wanted < target.Next.Main)
        {
            ImportProof.Require("revision", wanted, wanted, target.Next.Main);
        }

        while (Revision < wanted)
        {
            if (await watch.NextAsync() is not { } events)
            {
                await target.FlushAsync();
                return false;
            }

            RecordKey at = default;
            foreach (Event change in events)
            {
                at = new(change.Kv.ModRevision, change.Kv.ModRevision == at.Main ? at.Sub + 1 : 0);
                bool isDelete = change.Type == Event.Types.EventType.Delete;
                Append(at, change.Kv, isDelete);
                await target.AddAsync(EtcdRecord.Of(at, change.Kv, isDelete));
            }
        }

        await target.FlushAsync();
        return true;
    }

    /// <summary>
    /// Compares the hash of the changes that etcd has sent since the last comparison with the Loom cluster's hash of
    /// them, and throws if they differ. Its duration depends only on those changes.
    /// </summary>
    public async Task ProveAsync()
    {
        ImportProof.Require("hash of the newest changes", Revision, sum, await target.HashAboveAsync(proven));
        proven = Revision;
        sum = 0;
    }

    public void Dispose() => watch.Dispose();

    private void Append(RecordKey at, EtcdKeyValue pair, bool isDelete) =>
        HistoryHash.Append(
            ref sum,
            at,
            new(
                pair.Key.Memory,
                pair.Value.Memory,
                new(pair.CreateRevision),
                new(pair.ModRevision),
                pair.Version,
                new LeaseId(pair.Lease)
            ),
            isDelete
        );
}
