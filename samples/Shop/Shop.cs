using Loom;
using Loom.Jobs;

namespace LoomSamples;

internal sealed record Order(string Customer, string Item, int Count);

internal sealed record Stock(int Count);

internal sealed class SoldOutException : Exception;

internal sealed class Shop(ILoomStore store)
{
    public LoomMap<Guid, Order> Orders { get; } = new(store, "orders");

    public LoomMap<string, Stock> Stock { get; } = new(store, "stock");

    public JobQueue Mails { get; } = new(store, "mail");

    /// <summary>The client chooses the id. So it can repeat an order after any error, on any server.</summary>
    public async Task<IResult> PlaceAsync(Guid id, Order order, CancellationToken ct)
    {
        if (order is not { Customer.Length: > 0, Item.Length: > 0, Count: > 0 })
        {
            return Results.BadRequest("An order needs a customer, an item, and a count of at least 1.");
        }

        try
        {
            bool isNew = false;
            await store.CommitAsync(
                async t =>
                {
                    // All three writes or none. If another server adds this order meanwhile, the function runs again.
                    isNew = await t.GetAsync(Orders, id) is null;
                    if (isNew)
                    {
                        t.Put(Orders, id, order);
                        await t.UpdateAsync(Stock, order.Item, old => Take(old, order.Count));
                        Mails.Enqueue(t, order);
                    }
                },
                ct
            );
            return isNew ? Results.Created() : Results.Ok();
        }
        catch (SoldOutException)
        {
            return Results.Conflict("Sold out. The order was not placed.");
        }
    }

    private static Stock Take(Stock? stock, int count) =>
        stock?.Count >= count ? new Stock(stock.Count - count) : throw new SoldOutException();
}
