using System.Security.Cryptography;
using Google.Protobuf;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// A place in the queue of a lock, by etcd's recipe: the key NAME/hex(lease), in the order of create revisions. Each
/// step may be repeated at another member. The service v3lock would not allow that: a member takes the key back when
/// the call breaks.
/// </summary>
internal sealed class LockClaim(ClusterClient members, string name)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    // Time to reach the next member. A longer wait would gain little, because the lease ends by itself.
    private static readonly TimeSpan ReleaseFor = TimeSpan.FromSeconds(2);

    /// <summary>Drawn here, so that a grant whose response was lost can be repeated and revoked.</summary>
    public long LeaseId { get; } = (BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8)) & long.MaxValue) | 1;

    public string KeyText => $"{name}/{LeaseId:x}";

    /// <summary>The create revision of the key: greater than that of every earlier holder.</summary>
    public long Revision { get; private set; }

    /// <summary>The revision at which the key was last seen to exist.</summary>
    public long SeenAt { get; private set; }

    private ByteString Key => ByteString.CopyFromUtf8(KeyText);

    public async Task GrantAsync(long seconds, CancellationToken cancellationToken)
    {
        try
        {
            LeaseGrantRequest request = new() { ID = LeaseId, TTL = seconds };
            await members.CallAsync(
                request,
                static (server, grant, call) => new Lease.LeaseClient(server.Invoker).LeaseGrantAsync(grant, call),
                members.Timeout,
                cancellationToken
            );
        }
        catch (CommandException exception) when (exception.Code == "LOOM1030")
        {
            // An earlier try has granted it.
        }
    }

    public async Task EnterAsync(CancellationToken cancellationToken)
    {
        RequestOp read = new() { RequestRange = new RangeRequest { Key = Key } };
        TxnResponse entered = await TransactAsync(
            new TxnRequest
            {
                Compare = { CreatedAt(0) },
                Success =
                {
                    new RequestOp
                    {
                        RequestPut = new PutRequest { Key = Key, Lease = LeaseId },
                    },
                },
                Failure = { read },
            },
            cancellationToken
        );
        Revision = entered.Succeeded
            ? entered.Header.Revision
            : entered.Responses[0].ResponseRange.Kvs[0].CreateRevision;
    }

    /// <summary>The key just before this one in the queue; null: this claim holds the lock.</summary>
    /// <exception cref="CommandException">The claim's own key is gone.</exception>
    public async Task<ByteString?> FindEarlierAsync(CancellationToken cancellationToken)
    {
        (ByteString first, ByteString end) = KvOptions.Range(name + "/", null, prefix: true, fromKey: false);
        RangeRequest earlier = new()
        {
            Key = first,
            RangeEnd = end,
            MaxCreateRevision = Revision - 1,
            SortTarget = RangeRequest.Types.SortTarget.Create,
            SortOrder = RangeRequest.Types.SortOrder.Descend,
            Limit = 1,
            KeysOnly = true,
        };
        TxnResponse response = await TransactAsync(
            new TxnRequest
            {
                Compare = { CreatedAt(Revision) },
                Success = { new RequestOp { RequestRange = earlier } },
            },
            cancellationToken
        );
        SeenAt = response.Succeeded
            ? response.Header.Revision
            : throw new CommandException(
                ExitCode.LockLost,
                $"the place in the queue of the lock {name} is lost: its key was deleted, or its lease has ended",
                "no command was run; run loom lock again"
            );
        return response.Responses[0].ResponseRange.Kvs.FirstOrDefault()?.Key;
    }

    /// <summary>Returns when a key is deleted after <see cref="SeenAt"/>, or when a compaction hides whether it was.</summary>
    public async Task WaitForDeleteAsync(ByteString key, CancellationToken cancellationToken)
    {
        await using EventFeed feed = new(members, new WatchCreateRequest { Key = key, StartRevision = SeenAt + 1 });
        try
        {
            while ((await feed.ReadAsync(cancellationToken)).All(EventText.IsPut)) { }
        }
        catch (HistoryGoneException)
        {
            // The caller looks at the queue again.
        }
    }

    /// <summary>Returns when the holder's own key is gone. While no member tells, it tries on: the lease decides then.</summary>
    public async Task WaitForLossAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await WaitForDeleteAsync(Key, cancellationToken);
                await FindEarlierAsync(cancellationToken);
            }
            catch (CommandException exception) when (exception.ExitCode == ExitCode.LockLost)
            {
                return;
            }
            catch (CommandException)
            {
                await Task.Delay(Pause, cancellationToken);
            }
        }
    }

    /// <summary>Ends the lease, and with it the claim. False: no member confirmed it.</summary>
    public async Task<bool> ReleaseAsync()
    {
        try
        {
            await members.CallAsync(
                new LeaseRevokeRequest { ID = LeaseId },
                static (server, revoke, call) => new Lease.LeaseClient(server.Invoker).LeaseRevokeAsync(revoke, call),
                ReleaseFor,
                CancellationToken.None
            );
            return true;
        }
        catch (CommandException exception)
        {
            return exception.ExitCode == ExitCode.NotFound;
        }
    }

    private Compare CreatedAt(long revision) =>
        new()
        {
            Key = Key,
            Target = Compare.Types.CompareTarget.Create,
            Result = Compare.Types.CompareResult.Equal,
            CreateRevision = revision,
        };

    private Task<TxnResponse> TransactAsync(TxnRequest request, CancellationToken cancellationToken) =>
        members.CallAsync(
            request,
            static (server, txn, call) => new KV.KVClient(server.Invoker).TxnAsync(txn, call),
            ClusterClient.DefaultRetryFor,
            cancellationToken
        );
}
