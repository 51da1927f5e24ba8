using Loom;
using Loom.LowLevel;

namespace LoomSamples;

internal sealed record Order(string Customer, string Item, int Count);

internal sealed record Stock(int Count);

internal sealed class SoldOutException : Exception;

internal sealed class Shop(ILoomStore store)
{
    public LoomMap<Guid, Order> Orders { get; } = new(store, "orders");

    public LoomMap<string, Stock> Stock { get; } = new(store, "stock");

    public LoomJobs Mails { get; } = new(store, "mail");

    /// <summary>The client chooses the id. So it can repeat an order after any error, on any server.</summary>
    public async Task<IResult> PlaceAsync(Guid id, Order order, CancellationToken ct)
    {
        if (order is not { Customer.Length: > 0, Item.Length: > 0, Count: > 0 })
        {
            return Results.BadRequest("An order needs a customer, an item, and a count of at least 1.");
        }

        try
        {
            // All three writes or none. Revision 0 means: only if the store has no order with this id.
            TransactionResult result = await store.CommitAsync(
                async t =>
                {
                    t.PutIfUnchanged(Orders, id, order, expected: default);
                    await t.UpdateAsync(Stock, order.Item, old => Take(old, order.Count));
                    Mails.Enqueue(t, order);
                },
                ct
            );
            return result.Succeeded ? Results.Created() : Results.Ok();
        }
        catch (SoldOutException)
        {
            // An earlier try of this same order may have taken the last items.
            return Orders.Get(id) is null ? Results.Conflict("Sold out. The order was not placed.") : Results.Ok();
        }
    }

    private static Stock Take(Stock? stock, int count) =>
        stock?.Count >= count ? new Stock(stock.Count - count) : throw new SoldOutException();
}
