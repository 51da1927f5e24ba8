using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>
/// Goal: sweeps, hash tables and lent rows give the answers of LINQ to objects. The rows have random keys, were updated in
/// another order, and lie mostly in the files.
/// </summary>
[Category(Tier.Slow)]
public sealed class LargeTableTests
{
    private readonly List<Owner> owners = [];
    private readonly List<Note> notes = [];
    private DirectoryInfo directory;
    private LoomStore store;

    private static (string Name, Func<IQueryable<Owner>, IQueryable<Note>, IQueryable<object>> Query)[] Queries =>
        [
            ("text search", (_, n) =>
                n.Where(x => x.Text.Contains("77")).OrderBy(x => x.Id).Select(x => (object)x.Text)
            ),
            ("group by a parent", (_, n) =>
                n.GroupBy(x => x.Owner.Name)
                    .OrderBy(g => g.Key)
                    .Select(g => (object)new { g.Key, Sum = g.Sum(x => x.Price * x.Rank) })
            ),
            ("sort by a parent", (_, n) => n.OrderByDescending(x => x.Owner.Name)
                    .ThenBy(x => x.Id)
                    .Select(x =>
                        (object)
                            new
                            {
                                x.Id,
                                x.Owner.Name,
                                x.Text,
                            }
                    )),
            ("a page of ties", (_, n) => n.OrderBy(x => x.Rank).Skip(5000).Take(30).Select(x => (object)x.Id)),
            ("counted children", (o, _) =>
                o.OrderByDescending(x => x.Notes.Count)
                    .ThenBy(x => x.Id)
                    .Select(x => (object)new { x.Id, x.Notes.Count })
            ),
            ("summed children", (o, _) =>
                o.OrderBy(x => x.Id).Select(x => (object)new { x.Id, Sum = x.Notes.Sum(y => y.Price) })
            ),
            ("right join", (o, n) =>
                n.RightJoin(o, x => x.OwnerId, x => x.Id, (x, y) => new { y.Id, Rank = x == null ? -1 : x.Rank })
                    .OrderBy(x => x.Id)
                    .ThenBy(x => x.Rank)
                    .Select(x => (object)x)
            ),
            ("all children", (o, _) =>
                o.SelectMany(x => x.Notes, (x, y) => new { x.Id, Note = y.Id })
                    .OrderBy(x => x.Id)
                    .Select(x => (object)x)
            ),
        ];

    private static IEnumerable<string> Names => Queries.Select(one => one.Name);

    [OneTimeSetUp]
    public async Task LoadAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-ef-large-");
        store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = directory.FullName, RecordMemoryBytes = 16 << 20 }
        );
        Random random = new(1);
        owners.AddRange(
            Enumerable.Range(1, 3000).Select(id => new Owner { Id = id, Name = $"name {random.Next(500):000}" })
        );
        notes.AddRange(Enumerable.Range(0, 12_000).Select(NewNote).OrderBy(one => one.Id));
        foreach (object[] some in owners.Concat<object>(notes.OrderBy(one => one.Text)).Chunk(400))
        {
            await using Db db = Open();
            db.AddRange(some);
            await db.SaveChangesAsync();
        }

        await using Db updates = Open();
        await updates
            .Notes.Where(one => one.Rank == 2)
            .ExecuteUpdateInStepsAsync(LoomUpdate.Idempotent, set => set.SetProperty(one => one.Price, 5));
        ILookup<int, Note> byOwner = notes.ToLookup(one => one.OwnerId);
        owners.ForEach(one => one.Notes = [.. byOwner[one.Id]]);
        foreach (Note note in notes)
        {
            note.Owner = owners[note.OwnerId - 1];
            note.Price = note.Rank == 2 ? 5 : note.Price;
        }

        Note NewNote(int i) =>
            new()
            {
                Id = new(random.GetItems<byte>([.. Enumerable.Range(0, 256).Select(one => (byte)one)], 16)),
                OwnerId = 1 + random.Next(2900),
                Rank = random.Next(9),
                Price = random.Next(1000) / 10m,
                Text = $"{random.Next()}".PadRight(i % 1000 == 0 ? 70_000 : 1500, 'x'),
            };
    }

    [OneTimeTearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        directory.Delete(recursive: true);
    }

    [Test]
    public async Task A_query_gives_the_rows_of_LINQ_to_objects([ValueSource(nameof(Names))] string name)
    {
        await using Db db = Open();
        Func<IQueryable<Owner>, IQueryable<Note>, IQueryable<object>> query = Queries
            .Single(one => one.Name == name)
            .Query;

        Assert.That(
            await query(db.Owners, db.Notes).ToListAsync(),
            Is.EqualTo(query(owners.AsQueryable(), notes.AsQueryable()))
        );
    }

    [Test]
    public async Task A_join_keeps_seeking_if_its_hash_table_does_not_fit()
    {
        await using Db db = Open(loom => loom.MaxQueryBytes(256 << 10));

        Assert.That(
            await db.Notes.SumAsync(one => one.Owner.Name.Length + one.Owner.Id),
            Is.EqualTo(notes.Sum(one => one.Owner.Name.Length + one.Owner.Id))
        );
        Assert.That(
            await db.Owners.CountAsync(one => one.Notes.Any(note => note.Text.Contains("77"))),
            Is.EqualTo(owners.Count(one => one.Notes.Any(note => note.Text.Contains("77"))))
        );
    }

    [Test]
    public async Task A_reader_keeps_its_revision_and_its_rows_while_other_queries_run()
    {
        await using Db db = Open();
        await using Db other = Open();
        Dictionary<Guid, string> read = [];
        await foreach (Note note in db.Notes.AsNoTracking().AsAsyncEnumerable())
        {
            read.Add(note.Id, note.Text);
            if (read.Count % 2000 == 0)
            {
                await other
                    .Notes.Where(one => one.Rank == 0)
                    .ExecuteUpdateInStepsAsync(LoomUpdate.Idempotent, set =>
                        set.SetProperty(one => one.Edits, one => one.Edits + 1)
                    );
            }

            Assert.That(note.Edits, Is.Zero);
        }

        Assert.That(read.OrderBy(one => one.Key).Select(one => one.Value), Is.EqualTo(notes.Select(one => one.Text)));
    }

    private Db Open(Action<LoomDbContextOptionsBuilder>? options = null) =>
        new(new DbContextOptionsBuilder().UseLoom(store, options).Options);

    public sealed class Owner
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public List<Note> Notes { get; set; } = [];
    }

    public sealed class Note
    {
        public Guid Id { get; set; }

        public int OwnerId { get; set; }

        public Owner Owner { get; set; } = null!;

        public int Rank { get; set; }

        public int Edits { get; set; }

        public decimal Price { get; set; }

        public string Text { get; set; } = "";
    }

    private sealed class Db(DbContextOptions options) : DbContext(options)
    {
        public DbSet<Owner> Owners => Set<Owner>();

        public DbSet<Note> Notes => Set<Note>();
    }
}
