using Loom.TestSupport;

namespace Loom.Page.Tests.Support;

/// <summary>A map with two indexes, a record that has changed, and a subscription that waits for a newer process.</summary>
internal static class Shop
{
    private enum Plan
    {
        Free,
        Paid,
    }

    public static async Task AddAsync(ILoomReplica store, string name)
    {
        LoomMap<int, Customer> old = new(store, name);
        old.AddIndex("email", customer => customer.Email, unique: true);
        old.AddIndex("plan", customer => customer.Plan);
        await old.PutAsync(7, new("ann@example.com", Plan.Free, []));
        await old.PutAsync(42, new("zoe@example.com", Plan.Free, ["new"]));
        await store.Map<int, NewerCustomer>(name).PutAsync(42, new("zoe@example.com", Plan.Paid, [], "nb"));
        await using IAsyncDisposable running = new Mirror<Customer>().Run(old);
        await Wait.UntilAsync(() =>
            store.Get(DashboardCalls.Bytes($"loom/subscriptions/{name}/mirror/.state")) is { } state
            && state.Value.Span.IndexOf("Language"u8) >= 0
        );
    }

    private sealed record Customer(string Email, Plan Plan, string[] Tags);

    private sealed record NewerCustomer(string Email, Plan Plan, string[] Tags, string Language = "en");
}
