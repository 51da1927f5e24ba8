using System.Text;
using System.Text.Json;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: the tables that a release has stored open in every later one, and other writers see them as maps.</summary>
/// <remarks>Each line of the golden file is the kind, the name and the value of one stored thing. Never change that file.</remarks>
public sealed class StoredFormTests : ShopTests
{
    /// <summary>The number of the golden file that has what this build stores.</summary>
    private const int Newest = 2;

    private static readonly string Golden = GoldenOf(Newest);

    public enum Color
    {
        Red,
        Green,
    }

    [Test]
    public async Task This_build_stores_what_the_golden_file_has()
    {
        DbContext db = OpenModel(Build);
        db.Add(Sample());
        await db.SaveChangesAsync();
        await db.Database.BeginTransactionAsync();
        await db.Set<Thing>().ExecuteUpdateAsync(set => set.SetProperty(one => one.Flag, false));

        await UntilIndexesAreBuiltAsync();
        string[] stored = [.. Dump()];

        if (!File.Exists(Golden) && Environment.GetEnvironmentVariable("LOOM_WRITE_GOLDEN") == "1")
        {
            await File.WriteAllLinesAsync(Golden, stored);
        }

        Assert.That(stored, Is.EqualTo(await File.ReadAllLinesAsync(Golden)));
    }

    [Test]
    public async Task This_build_reads_each_golden_file_whole_and_changes_no_row_or_index([Range(1, Newest)] int file)
    {
        string[][] lines = [.. (await File.ReadAllLinesAsync(GoldenOf(file))).Select(line => line.Split('\t'))];
        foreach (string[] line in lines.Where(one => one[0] != "lock"))
        {
            byte[] value = Encoding.UTF8.GetBytes(line[2]);
            await Store.TransactAsync(
                line[0] switch
                {
                    "key" => new(
                        [],
                        [
                            new PutOperation(
                                Encoding.UTF8.GetBytes(line[1].Replace("\\0", "\0", StringComparison.Ordinal)),
                                value
                            ),
                        ],
                        []
                    ),
                    "index" => new([], [IndexOperation.Define(new(line[1]), IndexDefinition.Read(value)!)], []),
                    _ => StoredShape.Replace(new(line[1]), default, value),
                }
            );
        }

        await UntilIndexesAreBuiltAsync();
        string[] before = [.. Dump()];
        Thing read = await OpenModel(Build)
            .Set<Thing>()
            .Include(one => one.Parts)
            .SingleAsync(one => one.Text == Sample().Text && one.Amount == 12.5m);

        Thing expected = Sample();
        expected.Id = expected.Parts[0].ThingId = 1;
        Assert.That(JsonSerializer.Serialize(read, Json), Is.EqualTo(JsonSerializer.Serialize(expected, Json)));

        // The shapes of an earlier build gain what this one knows about the same model.
        Assert.That(Dump().Where(MustStay), Is.EqualTo(before.Where(MustStay)));

        bool MustStay(string line) => file == Newest || line.Split('\t')[0] is "key" or "index";
    }

    [Test]
    public async Task A_LoomMap_reads_the_rows_of_a_table_and_cannot_write_them()
    {
        await SaveAsync(new Product { Name = "pear", Tags = ["fruit"] });
        LoomMap<int, ProductRow> map = Store.Map<int, ProductRow>("db/Products");

        Assert.That(
            (await map.Where(one => one.Tags.Contains("fruit")).ToListAsync()).Single().Name,
            Is.EqualTo("pear")
        );
        await Assert.ThatAsync(
            () => map.PutAsync(2, new("plum", [])),
            Throws.InstanceOf<LoomException>().With.Message.Contain("DbContext")
        );
        await Assert.ThatAsync(
            () => Store.DeleteAsync(KeyRange.Prefix("db/")),
            Throws.InstanceOf<LoomException>().With.Message.Contain("DbContext")
        );
    }

    private static JsonSerializerOptions Json { get; } =
        new() { NumberHandling = System.Text.Json.Serialization.JsonNumberHandling.AllowNamedFloatingPointLiterals };

    private static string GoldenOf(int number) =>
        Path.Combine(TestRun.Repository, $"tests/packages/Loom.EntityFrameworkCore.Tests/Golden/tables-{number}.txt");

    private Task UntilIndexesAreBuiltAsync() =>
        Wait.UntilAsync(
            () =>
                StoredIndex
                    .ReadAll(Store.Range(StoredIndex.Query(new MapKeys("db/Thing").Records)))
                    .All(one => one.IsBuilt),
            () => "an index is not built"
        );

    private static Thing Sample() =>
        new()
        {
            Text = "Äpfel \"\U0001F34E\"\n",
            Flag = true,
            Letter = 'x',
            Large = ulong.MaxValue,
            Amount = 12.50m,
            Real = double.NaN,
            Ratio = 0.1f,
            Guid = new("0198c1a2-0000-7000-8000-000000000001"),
            Utc = new(2027, 1, 2, 3, 4, 5, 6, DateTimeKind.Utc),
            Clock = new(2027, 1, 2, 3, 4, 5, DateTimeKind.Unspecified),
            Offset = new(2027, 1, 2, 3, 4, 5, TimeSpan.FromHours(2)),
            Day = new(2027, 1, 2),
            Time = new(3, 4, 5),
            Duration = new(-1, 2, 3, 4),
            Bytes = [0, 255],
            Color = Color.Green,
            List = [1, 2],
            Address = new() { City = "Köln" },
            Parts = [new() { Name = "a/b" }],
        };

    private static void Build(ModelBuilder model)
    {
        model.Entity<Thing>().ComplexProperty(one => one.Address, address => address.ToJson());
        model.Entity<Thing>().Property(one => one.Amount).HasPrecision(9, 2).HasDefaultValue(1m);
        model.Entity<Thing>().HasIndex(one => one.Text).IsUnique().HasFilter("\"Flag\" AND \"Amount\" > 0");
        model
            .Entity<Thing>()
            .HasIndex(one => new
            {
                one.Amount,
                one.Utc,
                one.Guid,
            });
        model.Entity<Part>().ToTable("r", "in/ner").HasKey(one => new { one.ThingId, one.Name });
        model.Entity<Product>().HasData(new Product { Id = 7, Name = "seed" });
    }

    private IEnumerable<string> Dump()
    {
        foreach (KeyValue pair in Store.Range(KeyRange.All).KeyValues)
        {
            // The end of a lock's key is the random name of its transaction.
            string key = Encoding.UTF8.GetString(pair.Key.Span).Replace("\0", "\\0", StringComparison.Ordinal);
            yield return pair.Lease == LeaseId.None
                ? $"key\t{key}\t{Encoding.UTF8.GetString(pair.Value.Span)}"
                : $"lock\t{key[..key.LastIndexOf('/')]}";
        }

        foreach (KeyValue shape in Store.Range(StoredShape.Query(KeyRange.Prefix("db/"))).KeyValues)
        {
            string map = Encoding.UTF8.GetString(shape.Key.Span);
            foreach (StoredIndex index in StoredIndex.ReadAll(Store.Range(StoredIndex.Query(new MapKeys(map).Records))))
            {
                yield return $"index\t{map}\t{Encoding.UTF8.GetString(index.Definition.Write())}";
            }

            yield return $"shape\t{map}\t{Encoding.UTF8.GetString(shape.Value.Span)}";
        }
    }

    public sealed record ProductRow(string Name, List<string> Tags);

    public sealed class Thing
    {
        public int Id { get; set; }
        public string? Text { get; set; }
        public int? Nothing { get; set; }
        public bool Flag { get; set; }
        public char Letter { get; set; }
        public ulong Large { get; set; }
        public decimal Amount { get; set; }
        public double Real { get; set; }
        public float Ratio { get; set; }
        public Guid Guid { get; set; }
        public DateTime Utc { get; set; }
        public DateTime Clock { get; set; }
        public DateTimeOffset Offset { get; set; }
        public DateOnly Day { get; set; }
        public TimeOnly Time { get; set; }
        public TimeSpan Duration { get; set; }
        public byte[] Bytes { get; set; } = [];
        public Color Color { get; set; }
        public List<int> List { get; set; } = [];
        public required Address Address { get; set; }
        public List<Part> Parts { get; set; } = [];
    }

    public sealed class Address
    {
        public string City { get; set; } = "";
    }

    public sealed class Part
    {
        public int ThingId { get; set; }
        public string Name { get; set; } = "";
    }
}
