using System.Diagnostics.CodeAnalysis;
using System.Text;
using Loom.Core.Locks;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Keeps the <see cref="RuleClaims"/> of this process in one database, for as long as its store is open.</summary>
/// <param name="database">The database.</param>
/// <param name="onLifted">Is called if a rule was removed while the claims had expired, so that the rows are checked again.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle.")]
internal sealed class HeldRules(LoomDatabase database, Action onLifted)
{
    private const int MaxKeysInCommit = 1000;

    private readonly SemaphoreSlim turn = new(1);
    private readonly HashSet<(string Table, string Rule)> held = [];
    private RenewedLease? lease;

    /// <summary>The last attempt to get the claims back. It ends when the store closes, and never throws.</summary>
    public Task Recovery { get; private set; } = Task.CompletedTask;

    /// <summary>Claims some rules, and returns those that this process did not hold before.</summary>
    public async Task<(string Table, string Rule)[]> TakeAsync(
        IEnumerable<(string Table, string Rule)> rules,
        CancellationToken ct
    )
    {
        await turn.WaitAsync(ct).ConfigureAwait(false);
        try
        {
            (string, string)[] wanted = [.. rules];
            (string, string)[] added = [.. wanted.Except(held)];
            if (wanted.Length > 0)
            {
                await ClaimAsync(added, ct).ConfigureAwait(false);
            }

            return added;
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>Gives up the claims of a model that was rejected or deleted.</summary>
    /// <param name="rules">The rules, or null for all.</param>
    public async Task ReleaseAsync((string Table, string Rule)[]? rules)
    {
        await turn.WaitAsync().ConfigureAwait(false);
        try
        {
            rules ??= [.. held];
            held.ExceptWith(rules);
            if (lease is { } last && held.Count == 0)
            {
                lease = null;
                await last.DisposeAsync().ConfigureAwait(false);
            }
            else if (lease is not null)
            {
                await WriteAsync(
                        rules.Select(rule => new DeleteOperation(KeyRange.Single(KeyOf(rule, lease)))),
                        default
                    )
                    .ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is LoomException or ObjectDisposedException)
        {
            // The caller has an error of its own to report, and the claims end with this process.
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task ClaimAsync((string, string)[] added, CancellationToken ct)
    {
        if (lease is { Lives: true } present)
        {
            await PutAsync(added, present).ConfigureAwait(false);
            held.UnionWith(added);
            return;
        }

        RenewedLease next = await RenewedLease
            .GrantAsync(database.Store, LockLease.TimeToLive, database.Store.Time, ct)
            .ConfigureAwait(false);
        try
        {
            await PutAsync(held.Concat(added), next).ConfigureAwait(false);
        }
        catch
        {
            await next.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        RenewedLease? lost = lease;
        lease = next;
        _ = next.Lost.UnsafeRegister(_ => Recovery = Task.Run(RecoverAsync, CancellationToken.None), null);
        if (lost is not null)
        {
            await lost.DisposeAsync().ConfigureAwait(false);
        }

        Dictionary<string, MapShape> shapes = StoredTables.ReadShapes(database);
        if (held.Any(one => shapes.GetValueOrDefault(one.Table)?.Table!.Added?.Contains(one.Rule) != true))
        {
            onLifted();
        }

        held.UnionWith(added);

        Task PutAsync(IEnumerable<(string, string)> rules, RenewedLease under) =>
            WriteAsync(
                rules.Select(rule => new PutOperation(KeyOf(rule, under), default) { Lease = new(under.Id) }),
                ct
            );
    }

    /// <summary>Claims the rules again after an outage or a long pause.</summary>
    private async Task RecoverAsync()
    {
        TransactionReads.Enter(null);
        CancellationToken ended = ((ILoomStore)database.Store).History.Ended;
        while (!ended.IsCancellationRequested)
        {
            try
            {
                await turn.WaitAsync(ended).ConfigureAwait(false);
                try
                {
                    await (lease is { Lives: false } ? ClaimAsync([], ended) : Task.CompletedTask).ConfigureAwait(
                        false
                    );
                    return;
                }
                finally
                {
                    turn.Release();
                }
            }
            catch (LoomException error) when (error.MayRetryIfIdempotent)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception error)
                when (error is LoomException or ObjectDisposedException or OperationCanceledException)
            {
                // The next call of a context defines its model again, and so either claims the rules or reports the error.
                onLifted();
                return;
            }
        }
    }

    /// <summary>It ends as the claim of a lock does, so that a revert leaves it alone.</summary>
    private byte[] KeyOf((string Table, string Rule) claim, RenewedLease under) =>
        [
            .. Encoding.UTF8.GetBytes(RuleClaims.PrefixOf(database, claim.Table, claim.Rule).TrimEnd('/')),
            .. LockQueue.SuffixOf(under.Id).Span,
        ];

    private async Task WriteAsync(IEnumerable<Operation> writes, CancellationToken ct)
    {
        foreach (Operation[] some in writes.Chunk(MaxKeysInCommit))
        {
            await database.Store.TransactAsync(new([], some, []), null, ct).ConfigureAwait(false);
        }
    }
}
