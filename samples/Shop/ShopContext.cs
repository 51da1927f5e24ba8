using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Identity.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace LoomSamples;

/// <summary>An ordinary model, with the tables of ASP.NET Core Identity. Nothing in this file knows of Loom.</summary>
internal sealed class ShopContext(DbContextOptions<ShopContext> options) : IdentityDbContext<Customer>(options)
{
    public DbSet<Product> Products => Set<Product>();

    public DbSet<Order> Orders => Set<Order>();

    public DbSet<OrderLine> OrderLines => Set<OrderLine>();

    protected override void OnModelCreating(ModelBuilder builder)
    {
        base.OnModelCreating(builder);
        builder
            .Entity<Product>()
            .HasData(
                new Product
                {
                    Id = 1,
                    Name = "Tea",
                    Price = 4.50m,
                    Stock = 1000,
                },
                new Product
                {
                    Id = 2,
                    Name = "Cup",
                    Price = 12m,
                    Stock = 1000,
                },
                new Product
                {
                    Id = 3,
                    Name = "Teapot",
                    Price = 39.90m,
                    Stock = 1,
                }
            );
    }
}

internal sealed class Customer : IdentityUser
{
    public List<Order> Orders { get; } = [];
}

internal sealed class Product
{
    public int Id { get; set; }

    [MaxLength(100)]
    public required string Name { get; set; }

    public decimal Price { get; set; }

    /// <summary>A save fails if another server has changed the stock meanwhile, so nothing is sold twice.</summary>
    [ConcurrencyCheck]
    public int Stock { get; set; }
}

internal sealed class Order
{
    public Guid Id { get; set; }

    public required string CustomerId { get; set; }

    public Customer Customer { get; set; } = null!;

    public DateTimeOffset PlacedAt { get; set; }

    public DateTimeOffset? ReceiptSentAt { get; set; }

    public List<OrderLine> Lines { get; } = [];
}

internal sealed class OrderLine
{
    public long Id { get; set; }

    public Guid OrderId { get; set; }

    public int ProductId { get; set; }

    public Product Product { get; set; } = null!;

    public int Quantity { get; set; }

    public decimal Price { get; set; }
}
