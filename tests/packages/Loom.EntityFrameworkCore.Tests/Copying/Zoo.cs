using System.Text.Json;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata.Builders;

namespace Loom.EntityFrameworkCore.Tests.Copying;

/// <summary>A model with each kind of mapping that a copy could get wrong. It differs a little on PostgreSQL.</summary>
internal sealed class Zoo(DbContextOptions options) : DbContext(options)
{
    private static readonly DateTime Noon = new DateTime(2026, 3, 4, 12, 0, 0, DateTimeKind.Utc).AddTicks(1230);

    public DbSet<Keeper> Keepers => Set<Keeper>();

    public int Saves { get; private set; }

    public override Task<int> SaveChangesAsync(
        bool acceptAllChangesOnSuccess,
        CancellationToken cancellationToken = default
    )
    {
        Saves++;
        return base.SaveChangesAsync(acceptAllChangesOnSuccess, cancellationToken);
    }

    public async Task FillAsync()
    {
        await Database.EnsureCreatedAsync();
        Team team = new() { Name = "Cats" };
        Keeper ann = NewKeeper("Ann");
        Keeper bob = NewKeeper("Bob");
        Keeper gone = NewKeeper("Gone");
        (ann.Team, bob.Team, bob.IsDeleted) = (team, team, true);
        AddRange(ann, bob, new Cat { Lives = 9 }, new Animal(), new Car { Seats = 4 }, new Vehicle());
        AddRange(new Cash { Coins = 3 }, new Card { Number = "42" }, new Ticket(), new Ticket());
        Add(
            new Cage
            {
                Plan = new() { Drawing = "square" },
                Note = "split",
            }
        );
        Entry(ann).Property("Shadow").CurrentValue = "hidden";
        await SaveChangesAsync();
        Add(gone);
        await SaveChangesAsync();

        // A parent with a higher key than its child, a cycle of rows, and a cycle of tables.
        (ann.Mentor, bob.Mentor, team.Lead) = (bob, ann, bob);
        ann.Roles.Add(await Set<Role>().SingleAsync(role => role.Id == 1));
        ann.Roles[0].Name = "Renamed";
        Remove(await Set<Role>().SingleAsync(role => role.Id == 2));
        Remove(gone);
        AddRange(
            new Folder { Id = 5, ParentId = 5 },
            new Folder { Id = 0, ParentId = 5 },
            new Folder { Id = -1, ParentId = 0 }
        );
        await SaveChangesAsync();
        await Keepers.ExecuteUpdateAsync(set =>
            set.SetProperty(one => one.IsActive, false).SetProperty(one => one.Level, 0)
        );
        ChangeTracker.Clear();
    }

    /// <summary>Reads all entities through EF Core, so that a test does not rely on the copy's own comparison.</summary>
    public async Task<string[]> DumpAsync()
    {
        ChangeTracker.Clear();
        List<Keeper> keepers = await Keepers
            .IgnoreQueryFilters()
            .Include(one => one.Roles)
            .AsSplitQuery()
            .ToListAsync();
        await Set<Team>().LoadAsync();
        await Set<Role>().LoadAsync();
        await Set<Animal>().LoadAsync();
        await Set<Vehicle>().LoadAsync();
        await Set<Payment>().LoadAsync();
        await Set<Ticket>().LoadAsync();
        await Set<Folder>().LoadAsync();
        await Set<Cage>().Include(one => one.Plan).LoadAsync();
        return
        [
            .. ChangeTracker
                .Entries()
                .Where(entry => !entry.Metadata.IsMappedToJson())
                .Select(entry =>
                    $"{entry.Metadata.ShortName()} {string.Join(' ', entry.Properties.Where(one => one.Metadata.Name != "Version").Select(Show))}"
                )
                .Concat(
                    keepers.Select(one =>
                        Show(
                            new
                            {
                                one.Id,
                                one.Size,
                                one.Visits,
                                one.Favorite,
                            }
                        )
                    )
                )
                .Order(StringComparer.Ordinal),
        ];
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        EntityTypeBuilder<Keeper> keeper = modelBuilder.Entity<Keeper>();
        keeper.HasQueryFilter(one => !one.IsDeleted);
        keeper.Property<string>("Shadow");
        keeper.Property(one => one.IsActive).HasDefaultValue(true);
        keeper.Property(one => one.Level).HasDefaultValue(7);
        keeper.Property(one => one.Mood).HasConversion<string>();
        keeper.Property(one => one.Salary).HasPrecision(10, 2);

        // A copy that reads and writes entities would hash the hash.
        keeper.Property(one => one.Password).HasConversion(given => "#" + given, stored => stored);
        keeper.HasOne(one => one.Mentor).WithMany().OnDelete(DeleteBehavior.Restrict);
        keeper.HasOne(one => one.Team).WithMany().IsRequired();
        keeper.HasMany(one => one.Roles).WithMany();
        keeper.OwnsOne(one => one.Home);
        keeper.OwnsMany(one => one.Phones, phones => phones.HasKey(one => one.Id));
        keeper.OwnsMany(one => one.Visits, visits => visits.ToJson());
        keeper.ComplexProperty(one => one.Size);
        keeper.ComplexProperty(one => one.Favorite, visit => visit.ToJson());
        modelBuilder.Entity<Team>().HasOne(one => one.Lead).WithMany().OnDelete(DeleteBehavior.SetNull);
        modelBuilder.Entity<Role>().HasData(new Role { Id = 1, Name = "Admin" }, new Role { Id = 2, Name = "Guest" });
        modelBuilder.Entity<Folder>().Property(one => one.Id).ValueGeneratedNever();
        modelBuilder.Entity<Folder>().HasOne<Folder>().WithMany().HasForeignKey(one => one.ParentId);
        modelBuilder.Entity<Animal>();
        modelBuilder.Entity<Cat>();
        modelBuilder.Entity<Vehicle>().UseTptMappingStrategy();
        modelBuilder.Entity<Car>();
        modelBuilder.Entity<Payment>().UseTpcMappingStrategy();
        modelBuilder.Entity<Cash>();
        modelBuilder.Entity<Card>();
        modelBuilder.Entity<Ticket>();
        modelBuilder.Entity<Cage>().ToTable("Cages").SplitToTable("CageNotes", part => part.Property(one => one.Note));
        modelBuilder.Entity<Cage>().HasOne(one => one.Plan).WithOne().HasForeignKey<CagePlan>(one => one.Id);
        modelBuilder.Entity<CagePlan>().ToTable("Cages");
        if (!Database.IsSqlite())
        {
            keeper.Property<uint>("Version").IsRowVersion();
            modelBuilder.HasSequence<int>("Numbers").StartsAt(100).IncrementsBy(5);
            modelBuilder.HasSequence<int>("Countdown").StartsAt(-1).IncrementsBy(-1);
            modelBuilder.Entity<Ticket>().Property(one => one.Number).HasDefaultValueSql("nextval('\"Numbers\"')");
            modelBuilder.Entity<Ticket>().Property(one => one.Rest).HasDefaultValueSql("nextval('\"Countdown\"')");
        }

        if (Database.IsNpgsql())
        {
            modelBuilder.Entity<Team>().ToTable("teams", "staff").Property(one => one.Name).HasColumnName("name");
            modelBuilder.Entity<Ticket>().Property(one => one.Id).UseHiLo();
            keeper.Property(one => one.Id).UseIdentityAlwaysColumn();
            keeper.Property(one => one.Settings).HasColumnType("jsonb");
        }
    }

    private static Keeper NewKeeper(string name) =>
        new()
        {
            Name = name + " \u00e9\U0001F600 '\"",
            Password = name,
            Mood = DayOfWeek.Friday,
            Salary = 1234.5m,
            Weight = 0.1 + 0.2,
            Badge = Guid.NewGuid(),
            Photo = [0, 1, 255],
            HiredAt = Noon,
            SeenAt = new(Noon),
            Born = new(1990, 1, 2),
            Starts = new(8, 30),
            Shift = TimeSpan.FromHours(30.5),
            Settings = """{"a": 1}""",
            Tags = ["a", "b"],
            Days = [DayOfWeek.Monday],
            Dates = [Noon],
            Prices = [1.5m],
            Home = new() { City = "Oslo" },
            Phones = [new() { Number = "1" }, new() { Number = "2" }],
            Size = new() { Height = 180 },
            Visits =
            [
                new()
                {
                    At = Noon,
                    Fee = 2.5m,
                    Scan = [1, 2, 254],
                    Keys = [Guid.NewGuid()],
                },
            ],
            Favorite = new()
            {
                At = Noon,
                Fee = 7.25m,
                Scan = [9],
                Length = TimeSpan.FromHours(25),
            },
            Team = new(),
        };

    /// <summary>Providers differ in the kind of a time, and in the trailing zeros of a decimal.</summary>
    private static string Show(object? value) =>
        value switch
        {
            PropertyEntry property => $"{property.Metadata.Name}={Show(property.CurrentValue)}",
            decimal number => Show((double)number),
            _ => JsonSerializer.Serialize(value).Replace("Z\"", "\"", StringComparison.Ordinal),
        };

    internal sealed class Keeper
    {
        public int Id { get; set; }
        public string Name { get; set; } = "";
        public string Password { get; set; } = "";
        public bool IsDeleted { get; set; }
        public bool IsActive { get; set; }
        public int Level { get; set; }
        public DayOfWeek Mood { get; set; }
        public decimal Salary { get; set; }
        public double Weight { get; set; }
        public Guid Badge { get; set; }
        public byte[]? Photo { get; set; }
        public DateTime HiredAt { get; set; }
        public DateTimeOffset SeenAt { get; set; }
        public DateOnly Born { get; set; }
        public TimeOnly Starts { get; set; }
        public TimeSpan Shift { get; set; }
        public string? Settings { get; set; }
        public string[] Tags { get; set; } = [];
        public List<DayOfWeek> Days { get; set; } = [];
        public List<DateTime> Dates { get; set; } = [];
        public List<decimal>? Prices { get; set; }
        public Address? Home { get; set; }
        public List<Phone> Phones { get; set; } = [];
        public Measures Size { get; set; } = new();
        public List<Visit> Visits { get; set; } = [];
        public Tour Favorite { get; set; } = new();
        public Keeper? Mentor { get; set; }
        public Team Team { get; set; } = null!;
        public List<Role> Roles { get; set; } = [];
    }

    internal sealed class Team
    {
        public long Id { get; set; }
        public string Name { get; set; } = "";
        public Keeper? Lead { get; set; }
    }

    internal sealed class Role
    {
        public int Id { get; set; }
        public string Name { get; set; } = "";
        public Guid Stamp { get; set; } = Guid.NewGuid();
    }

    internal sealed class Address
    {
        public string City { get; set; } = "";
    }

    internal sealed class Phone
    {
        public int Id { get; set; }
        public string Number { get; set; } = "";
    }

    internal sealed class Measures
    {
        public int Height { get; set; }
    }

    internal sealed class Visit
    {
        public DateTime At { get; set; }
        public decimal Fee { get; set; }
        public byte[]? Scan { get; set; }
        public List<Guid> Keys { get; set; } = [];
    }

    internal sealed class Tour
    {
        public DateTime At { get; set; }
        public decimal Fee { get; set; }
        public byte[]? Scan { get; set; }
        public TimeSpan Length { get; set; }
    }

    internal sealed class Folder
    {
        public int Id { get; set; }
        public int ParentId { get; set; }
    }

    internal sealed class Ticket
    {
        public int Id { get; set; }
        public int Number { get; set; }
        public int Rest { get; set; }
    }

    internal sealed class Cage
    {
        public int Id { get; set; }
        public int Area { get; set; }
        public string? Note { get; set; }
        public CagePlan Plan { get; set; } = null!;
    }

    internal sealed class CagePlan
    {
        public int Id { get; set; }
        public string Drawing { get; set; } = "";
    }

    internal class Animal
    {
        public int Id { get; set; }
    }

    internal sealed class Cat : Animal
    {
        public int Lives { get; set; }
    }

    internal class Vehicle
    {
        public int Id { get; set; }
    }

    internal sealed class Car : Vehicle
    {
        public int Seats { get; set; }
    }

    internal abstract class Payment
    {
        public Guid Id { get; set; }
    }

    internal sealed class Cash : Payment
    {
        public int Coins { get; set; }
    }

    internal sealed class Card : Payment
    {
        public string Number { get; set; } = "";
    }
}
