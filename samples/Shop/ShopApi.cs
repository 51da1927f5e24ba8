using System.Security.Claims;
using Loom.Jobs;
using Microsoft.AspNetCore.Identity;
using Microsoft.EntityFrameworkCore;

namespace LoomSamples;

internal sealed record Item(int ProductId, int Quantity);

internal sealed record ProductView(string Name, int Stock, int Ordered);

internal sealed record OrderView(Guid Id, decimal Total, bool HasReceipt, List<string> Products);

/// <summary>The requests of the shop. Each query runs on the replica in this process.</summary>
internal static class ShopApi
{
    private const int MaxTries = 20;

    public static Task<List<ProductView>> ProductsAsync(ShopContext db, CancellationToken ct) =>
        db
            .Products.OrderBy(product => product.Id)
            .Select(product => new ProductView(
                product.Name,
                product.Stock,
                db.OrderLines.Where(line => line.ProductId == product.Id).Sum(line => line.Quantity)
            ))
            .ToListAsync(ct);

    public static Task<List<OrderView>> OrdersAsync(ClaimsPrincipal user, ShopContext db, CancellationToken ct)
    {
        string? customerId = user.FindFirstValue(ClaimTypes.NameIdentifier);
        return db
            .Orders.Where(order => order.CustomerId == customerId)
            .OrderByDescending(order => order.PlacedAt)
            .Take(100)
            .Select(order => new OrderView(
                order.Id,
                order.Lines.Sum(line => line.Price * line.Quantity),
                order.ReceiptSentAt != null,
                order.Lines.Select(line => line.Product.Name).ToList()
            ))
            .ToListAsync(ct);
    }

    /// <summary>The client chooses the id. So if it gets no answer, it can repeat the request at any server.</summary>
    public static async Task<IResult> OrderAsync(
        Guid id,
        Item[] items,
        ClaimsPrincipal user,
        ShopContext db,
        JobQueue jobs,
        CancellationToken ct
    )
    {
        if (id == Guid.Empty || items.Length is 0 or > 100 || items.Any(item => item is not { Quantity: > 0 }))
        {
            return Results.BadRequest("An order has an id and 1 to 100 items, each with a quantity of at least 1.");
        }

        // A token stays valid for a while after its account was closed.
        string customerId = user.FindFirstValue(ClaimTypes.NameIdentifier)!;
        if (!await db.Users.AnyAsync(customer => customer.Id == customerId, ct))
        {
            return Results.Unauthorized();
        }

        for (int tries = 0; tries < MaxTries; tries++)
        {
            if (await db.Orders.FindAsync([id], ct) is { } earlier)
            {
                return earlier.CustomerId == customerId ? Results.Ok() : Results.Conflict("This id is taken.");
            }

            Order order = new()
            {
                Id = id,
                CustomerId = customerId,
                PlacedAt = DateTimeOffset.UtcNow,
            };
            foreach (Item item in items)
            {
                Product? product = await db.Products.FindAsync([item.ProductId], ct);
                if (product is null || product.Stock < item.Quantity)
                {
                    return Results.Conflict($"The product {item.ProductId} is not in stock.");
                }

                product.Stock -= item.Quantity;
                order.Lines.Add(
                    new()
                    {
                        Product = product,
                        Quantity = item.Quantity,
                        Price = product.Price,
                    }
                );
            }

            db.Orders.Add(order);
            try
            {
                // One commit has the order, its lines, the stock and the job. So the shop needs no outbox.
                await db.SaveChangesAsync(t => t.Enqueue(jobs, new SendReceipt(order.Id)), ct);
                return Results.Created();
            }
            catch (DbUpdateConcurrencyException)
            {
                db.ChangeTracker.Clear(); // another customer was faster, so read the stock again
            }
        }

        return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary>The foreign keys cascade, so the customer's orders and their lines go in the same commit.</summary>
    public static async Task<IResult> CloseAccountAsync(ClaimsPrincipal user, UserManager<Customer> customers) =>
        await customers.GetUserAsync(user) is not { } customer || (await customers.DeleteAsync(customer)).Succeeded
            ? Results.NoContent()
            : Results.Conflict("The account has just been changed. Try again.");
}
