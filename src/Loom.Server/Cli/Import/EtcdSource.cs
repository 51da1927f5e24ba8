using Google.Protobuf;
using Loom.Etcd.Protos;
using Loom.Etcd.Translation;
using Loom.Raft.Options;
using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Import;

/// <summary>Makes the calls with which an import reads a running etcd.</summary>
internal sealed class EtcdSource(ImportCalls client, CommandSession session)
{
    private const int LeasesAtOnce = 32;
    private static readonly ByteString Least = ByteString.CopyFrom(0);

    public ImportCalls Client => client;

    /// <summary>
    /// Returns the header of a linearizable read, with etcd's cluster id and current revision. The member that responds
    /// has everything up to that revision.
    /// </summary>
    public async Task<ResponseHeader> HeaderAsync() => (await client.RunAsync(one => RangeAsync(one, Probe(0)))).Header;

    /// <summary>Returns the number of keys at a revision, or null if that revision is compacted.</summary>
    public async Task<long?> CountAsync(long revision)
    {
        RangeRequest all = Probe(revision);
        all.RangeEnd = Least;
        return (await TryRangeAsync(all))?.Count;
    }

    /// <summary>
    /// Finds etcd's compacted revision by a binary search, because no call returns it cheaply. If it lies outside the
    /// given range, the nearer end of the range is returned.
    /// </summary>
    public async Task<long> CompactedAsync(long low, long high)
    {
        if (await TryRangeAsync(Probe(Math.Max(1, low))) is not null)
        {
            return low;
        }

        while (low < high)
        {
            long middle = Math.Max(1, low + ((high - low) / 2));
            if (await TryRangeAsync(Probe(middle)) is null)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return high;
    }

    public Task<SnapshotFile> DownloadAsync() =>
        client.RunAsync(async one =>
        {
            // Read first, so that this member's snapshot is not behind what an earlier run has imported.
            await ReachAsync(one);
            using ResponseStream<SnapshotResponse> call = await one.StreamAsync(
                (invoker, options) => new Maintenance.MaintenanceClient(invoker).Snapshot(new(), options)
            );
            SnapshotFile file = SnapshotFile.Temporary($"the snapshot of {one.LastEndpoint}");
            try
            {
                for (long length = 0; await call.NextAsync() is { } part; length += part.Blob.Length)
                {
                    await RandomAccess.WriteAsync(file.Handle, part.Blob.Memory, length);
                    double share = length / Math.Max(1.0, length + (double)part.RemainingBytes);
                    session.Progress.Show("reading etcd", share, OptionText.Size(length));
                }

                return file;
            }
            catch
            {
                file.Dispose();
                throw;
            }
        });

    /// <summary>
    /// Returns the granted TTL in seconds of each lease that exists now. It asks etcd only for those that are not in
    /// <paramref name="known"/>.
    /// </summary>
    public async Task<Dictionary<long, long>> LeasesAsync(Dictionary<long, long> known)
    {
        LeaseLeasesResponse all = await client.CallAsync(
            (invoker, call) => new Lease.LeaseClient(invoker).LeaseLeasesAsync(new(), call)
        );
        Dictionary<long, long> leases = all
            .Leases.Where(one => known.ContainsKey(one.ID))
            .ToDictionary(one => one.ID, one => known[one.ID]);
        foreach (LeaseStatus[] some in all.Leases.Where(one => !known.ContainsKey(one.ID)).Chunk(LeasesAtOnce))
        {
            foreach (LeaseTimeToLiveResponse lease in await Task.WhenAll(some.Select(one => LeaseAsync(one.ID))))
            {
                if (lease.GrantedTTL > 0)
                {
                    leases[lease.ID] = lease.GrantedTTL;
                }
            }
        }

        return leases;
    }

    /// <summary>
    /// Returns etcd's auth revision and whether authentication is enabled, or null for etcd 3.4, which lacks that call.
    /// The revision counts changes of users and roles, but not the enabling.
    /// </summary>
    public async Task<(long Revision, bool IsEnabled)?> AuthAsync()
    {
        try
        {
            AuthStatusResponse status = await client.CallAsync(
                (invoker, call) => new Auth.AuthClient(invoker).AuthStatusAsync(new(), call)
            );
            return (Math.Max(1, (long)status.AuthRevision), status.Enabled);
        }
        catch (CommandException exception) when (exception.IsUnimplemented)
        {
            return null;
        }
    }

    /// <summary>
    /// Waits until the client's etcd server has a leader, and has every write that was acknowledged until now.
    /// </summary>
    public static Task ReachAsync(CommandClient etcd) => RangeAsync(etcd, Probe(0));

    private static Task<RangeResponse> RangeAsync(CommandClient etcd, RangeRequest request) =>
        etcd.ReadAsync((invoker, call) => new KV.KVClient(invoker).RangeAsync(request, call));

    private static RangeRequest Probe(long revision) =>
        new()
        {
            Key = Least,
            CountOnly = true,
            Revision = revision,
        };

    private Task<LeaseTimeToLiveResponse> LeaseAsync(long id) =>
        client.CallAsync(
            (invoker, call) => new Lease.LeaseClient(invoker).LeaseTimeToLiveAsync(new() { ID = id }, call)
        );

    private async Task<RangeResponse?> TryRangeAsync(RangeRequest request)
    {
        try
        {
            return await client.RunAsync(one => RangeAsync(one, request));
        }
        catch (CommandException exception) when (exception.Message == EtcdError.Compacted)
        {
            return null;
        }
    }
}
