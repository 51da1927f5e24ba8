using Microsoft.EntityFrameworkCore;

namespace Loom.Bench.EfCore;

/// <summary>The model of both databases. Its keys are random, so related rows are not neighbors.</summary>
internal sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Product> Products => Set<Product>();

    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Line> Lines => Set<Line>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Customer>().Property(customer => customer.Balance).IsConcurrencyToken();
        modelBuilder.Entity<Order>().HasIndex(order => order.PlacedAt);
        modelBuilder.Entity<Line>().Property(line => line.Price).HasPrecision(10, 2);
    }
}

internal sealed class Customer
{
    public Guid Id { get; set; }
    public string Name { get; set; } = "";
    public string Country { get; set; } = "";
    public long Balance { get; set; }
    public List<Order> Orders { get; set; } = [];
}

internal sealed class Product
{
    public Guid Id { get; set; }
    public string Name { get; set; } = "";
    public int Category { get; set; }
}

internal sealed class Order
{
    public Guid Id { get; set; }
    public Guid CustomerId { get; set; }
    public Customer Customer { get; set; } = null!;
    public DateTime PlacedAt { get; set; }
    public string Note { get; set; } = "";
    public List<Line> Lines { get; set; } = [];
}

internal sealed class Line
{
    public Guid Id { get; set; }
    public Guid OrderId { get; set; }
    public Order Order { get; set; } = null!;
    public Guid ProductId { get; set; }
    public Product Product { get; set; } = null!;
    public int Quantity { get; set; }
    public decimal Price { get; set; }
}
