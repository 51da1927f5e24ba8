using System.Text.Json;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using NpgsqlTypes;

namespace Loom.EntityFrameworkCore.Tests.Copying;

/// <summary>A model that uses PostgreSQL's own types and features, and stores the same properties otherwise on Loom.</summary>
internal sealed class Catalog(DbContextOptions options) : DbContext(options)
{
    internal enum Color
    {
        Red,
        DarkBlue,
    }

    public DbSet<Item> Items => Set<Item>();

    public static Catalog OnPostgres(string connection) =>
        new(
            new DbContextOptionsBuilder()
                .UseNpgsql(connection, npgsql => npgsql.MapEnum<Color>("color", "store"))
                .Options
        );

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        EntityTypeBuilder<Item> item = modelBuilder.Entity<Item>();
        item.HasKey(one => new { one.Tenant, one.Code });
        item.Property(one => one.Code).HasConversion(code => code.Text, text => new(text));
        item.Property(one => one.Country).HasMaxLength(3).IsFixedLength();
        item.HasOne<Item>().WithMany().HasForeignKey(one => new { one.Tenant, one.Replaces });
        item.Property(one => one.Replaces).HasConversion(code => code!.Value.Text, text => new Code(text));
        item.OwnsOne(one => one.Box, box => box.ToJson());
        if (Database.IsLoom())
        {
            item.Property(one => one.Extra)
                .HasConversion(json => json!.RootElement.GetRawText(), text => JsonDocument.Parse(text, default));
            return;
        }

        modelBuilder.HasDefaultSchema("store");
        item.Property(one => one.Day).HasColumnType("date");
        item.Property(one => one.Local).HasColumnType("timestamp(3) without time zone");
        item.Property(one => one.Twice).HasComputedColumnSql("2 * \"Tenant\"", stored: true);
        item.Property<NpgsqlTsVector>("Search").HasComputedColumnSql("to_tsvector('simple', \"Code\")", stored: true);
        modelBuilder.Entity<Event>().HasNoKey();
    }

    internal readonly record struct Code(string Text);

    internal sealed class Item
    {
        public int Tenant { get; set; }
        public Code Code { get; set; }
        public Code? Replaces { get; set; }
        public string Country { get; set; } = "";
        public Color Color { get; set; }
        public List<Color> Colors { get; set; } = [];
        public int?[] Sizes { get; set; } = [];
        public ulong Serial { get; set; }
        public char Grade { get; set; }
        public float Weight { get; set; }
        public DateTime Day { get; set; }
        public DateTime Local { get; set; }
        public int Twice { get; set; }
        public JsonDocument? Extra { get; set; }
        public Box? Box { get; set; }
    }

    internal sealed class Box
    {
        public Color Color { get; set; }
    }

    internal sealed class Event
    {
        public string? Text { get; set; }
    }
}
