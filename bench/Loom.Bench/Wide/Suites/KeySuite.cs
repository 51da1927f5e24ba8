using System.Text;
using Loom.Bench.Wide.Records;
using static System.FormattableString;

namespace Loom.Bench.Wide.Suites;

/// <summary>Plain keys, leases, locks and watches, beside etcd.</summary>
internal sealed class KeySuite(Connections connections) : Suite
{
    private const int Keys = 1000;

    private readonly IKeyCaller?[] callers = new IKeyCaller?[Call.MaxCallers];

    public override IEnumerable<Case> Cases =>
        [
            Both("key-get", "gets a plain key", async (store, call) =>
                await store.GetAsync(KeyOf(call.Below(Keys)))
            ) with
            {
                Writes = false,
            },
            Both("key-put", "puts a plain key", PutAsync),
            Both("renew", "renews a lease", async (store, _) => await store.RenewAsync()),
            Both("grant", "grants a lease and revokes it", async (store, _) => await store.GrantAndRevokeAsync()),
            Both("lock", "acquires a free lock and releases it", LockAsync),
            Both("watch", "puts a key and waits for its event", async (store, call) =>
                await store.PutAndWatchAsync(KeyOf(-1 - call.Caller), ValueOf(call.Number))
            ),
        ];

    public override Task LoadAsync(Side side)
    {
        IKeyCaller store = CallerOf(side, 0);
        return Parallel.ForAsync(0, Keys, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, _) =>
            await store.PutAsync(KeyOf(number), ValueOf(number))
        );
    }

    public override async ValueTask CloseAsync()
    {
        foreach (IKeyCaller caller in callers.OfType<IKeyCaller>())
        {
            await caller.DisposeAsync();
        }
    }

    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes(Invariant($"plain-{Scatter.GuidOf(number)}"));

    private static byte[] ValueOf(int number) => Encoding.ASCII.GetBytes(Prose.Of(number, 256));

    /// <summary>A check has a key of its own, so that it reads back what it has put.</summary>
    private static async Task<object?> PutAsync(IKeyCaller store, Call call)
    {
        byte[] key = KeyOf(call.IsCheck ? Keys + call.Number : call.Below(Keys));
        await store.PutAsync(key, ValueOf(call.Number));
        return call.IsCheck ? await store.GetAsync(key) : null;
    }

    private static async Task<object?> LockAsync(IKeyCaller store, Call call)
    {
        await store.LockAndUnlockAsync(Invariant($"lock-{call.Caller}"));
        return null;
    }

    /// <summary>Returns a case that writes, and is the same code on Loom and on etcd.</summary>
    private Case Both(string name, string title, Func<IKeyCaller, Call, Task<object?>> run)
    {
        return new(name, title)
        {
            Writes = true,
            Callers = Case.OneAndMany,
            Store = RunAsync,
            Etcd = RunAsync,
        };

        Task<object?> RunAsync(Call call) => run(CallerOf(call.Side, call.Caller), call);
    }

    private IKeyCaller CallerOf(Side side, int caller) =>
        callers[caller] ??= side.IsLoom ? new LoomKeyCaller(connections.Store) : new EtcdKeyCaller(connections.Etcd);
}
