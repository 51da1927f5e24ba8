using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Tests.Support;

public sealed class Customer
{
    public int Id { get; set; }
    public required string Name { get; set; }
    public string? Email { get; set; }
    public bool IsDeleted { get; set; }
    public List<Order> Orders { get; set; } = [];
}

public sealed class Order
{
    public int Id { get; set; }
    public int CustomerId { get; set; }
    public Customer? Customer { get; set; }
    public int? Number { get; set; }
    public DateTime PlacedAt { get; set; }
    public List<Line> Lines { get; set; } = [];
}

public sealed class Line
{
    public int OrderId { get; set; }
    public int ProductId { get; set; }
    public Product? Product { get; set; }
    public int Quantity { get; set; }
}

public sealed class Product
{
    public int Id { get; set; }
    public string Name { get; set; } = "";
    public decimal Price { get; set; }
    public int Stock { get; set; }
    public List<string> Tags { get; set; } = [];
}

public sealed class Account
{
    public required string Id { get; set; }
    public int Balance { get; set; }
    public uint Version { get; set; }
}

public sealed class ShopDb(DbContextOptions options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();
    public DbSet<Order> Orders => Set<Order>();
    public DbSet<Line> Lines => Set<Line>();
    public DbSet<Product> Products => Set<Product>();
    public DbSet<Account> Accounts => Set<Account>();

    public static ShopDb On(
        ILoomStore store,
        Action<LoomDbContextOptionsBuilder>? options = null,
        string name = "db"
    ) => new(new DbContextOptionsBuilder().UseLoom(store, name, options).Options);

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Customer>().Property(one => one.Name).HasMaxLength(10);
        modelBuilder.Entity<Customer>().HasIndex(one => one.Email).IsUnique().HasFilter("NOT \"IsDeleted\"");
        modelBuilder.Entity<Order>().HasIndex(one => one.Number).IsUnique();
        modelBuilder.Entity<Order>().HasIndex(one => one.PlacedAt);
        modelBuilder.Entity<Order>().Property(one => one.PlacedAt).HasDefaultValueSql("now()");
        modelBuilder.Entity<Line>().HasKey(one => new { one.OrderId, one.ProductId });
        modelBuilder.Entity<Line>().HasOne(one => one.Product).WithMany().OnDelete(DeleteBehavior.Restrict);
        modelBuilder.Entity<Product>().Property(one => one.Price).HasPrecision(6, 2);
        modelBuilder.Entity<Product>().HasIndex(one => one.Name);
        modelBuilder.Entity<Account>().Property(one => one.Version).IsRowVersion();
    }
}
