using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: the stored definition of an index gives what its lambda gives in C#. Method: compile the lambda, and compare
/// it with a definition that was read back from its bytes, on random records and with each kind of JSON options.
/// </summary>
[Needs(Need.OwnStore)]
internal sealed partial class SelectorTests
{
    internal enum Level : byte
    {
        Low = 1,

        [JsonStringEnumMemberName("mid")]
        Middle = 5,
        High = 3,
    }

    [Flags]
    internal enum Rights : ulong
    {
        None = 0,
        Read = 1,
        All = 1UL << 63,
    }

    [Test]
    public async Task A_definition_gives_what_its_lambda_gives([Values("default", "web", "context")] string json)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        ILoomSerializer<Sample> serializer = json switch
        {
            "default" => LoomSerializer.Json<Sample>(),
            "web" => LoomSerializer.Json<Sample>(
                new JsonSerializerOptions(JsonSerializerDefaults.Web)
                {
                    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
                    NumberHandling = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString,
                }
            ),
            _ => LoomSerializer.Json(SampleJson.Default.Sample),
        };
        Random random = new(1);
        Sample[] samples = [.. Enumerable.Range(0, 30).Select(_ => Draw(random))];
        byte[][] stored = Array.ConvertAll(samples, serializer.Serialize);

        One(x => x.Text.Trim().ToLowerInvariant());
        One(x => x.Text.ToUpperInvariant());
        One(x => x.At.UtcDateTime);
        One(x => ValueTuple.Create(x.Count + 1, (byte)x.Count, x.Lines.Count(line => line.Size > 0)));
        One(x => ValueTuple.Create(x.Text.Length, (long)x.Count, x.Price, x.Level, x.Rights, x.At, x.Id));
        One(x => ValueTuple.Create(x.Ulid, x.Id.Value, x.Level, x.Price.HasValue, x.Lines.Count, x.Notes["a"].Name));
        One(x =>
            ValueTuple.Create(x.Price > 1, x.Price <= 1.5m, x.Price != 0, x.Price == null, x.Price ?? 7, x.Count >= 0)
        );
        One(x =>
            ValueTuple.Create(
                x.Level == Level.Middle,
                x.Level < Level.High,
                x.Id.Value != Guid.Empty,
                x.At > DateTimeOffset.UnixEpoch
            )
        );
        One(x =>
            ValueTuple.Create(string.IsNullOrEmpty(x.Text), string.IsNullOrWhiteSpace(x.Text), x.Text == "a\0\"b")
        );
        One(x => x.Main != null && !(x.Main.Size < 1 || x.Count == 0) ? x.Main.Name : null);
        One(x => x.Lines.Count > 1 ? x.Lines[1].Size : (int?)null);
        Many(x => x.Lines.Where(line => line.Size != x.Count).Select(line => line.Name).Distinct().ToList());
        Many(x => x.Lines.Select(line => ValueTuple.Create(line.Name, x.At)));
        Many(x => x.Notes.Values.Select(line => line.Size).Where(size => size > 0));

        void One<TBy>(Expression<Func<Sample, TBy>> select)
        {
            Func<Sample, TBy> compiled = select.Compile();
            Compare<TBy>(map => map.AddIndex<TBy>("x", select!), sample => [compiled(sample)]);
        }

        void Many<TBy>(Expression<Func<Sample, IEnumerable<TBy>>> select) =>
            Compare(map => map.AddListIndex<TBy>("x", select!), select.Compile());

        void Compare<TBy>(Action<LoomMap<int, Sample>> add, Func<Sample, IEnumerable<TBy>> expected)
        {
            LoomMap<int, Sample> map = new(store, "m", serializer);
            add(map);
            IndexLayout index = map.Layout.Indexes.All[0];
            IndexDefinition copy = IndexDefinition.Read(index.Definition.Write())!;
            Assert.That(copy.Id, Is.EqualTo(index.Id));

            foreach ((Sample sample, byte[] bytes) in samples.Zip(stored))
            {
                string[] texts = [.. expected(sample).Select(value => IndexedText(value)).Distinct()];
                Assert.That(
                    SelectorRun.On(default, bytes).ValuesOf(copy.Selector).Select(KeyText.Of),
                    Is.EquivalentTo(texts),
                    () => $"{copy} of {KeyText.Of(bytes)}"
                );
                Assert.That(index.Evaluate("", bytes).Values.Select(KeyText.Of), Is.EquivalentTo(texts));
            }
        }
    }

    [Test]
    public async Task What_could_differ_between_servers_is_refused_at_once()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        int limit = 3;
        Refuse(x => Path.GetFileName(x.Text), "GetFileName");
        Refuse(x => x.Count > limit, "'limit' is not part of the record");
        Refuse(x => x.At < DateTimeOffset.Now, "'DateTimeOffset.Now' is not part of the record");
        Refuse(x => x.At.LocalDateTime.Date, "cannot compute record.At.LocalDateTime");
        Refuse(x => x.Text.ToLower(System.Globalization.CultureInfo.CurrentCulture), "cannot compute");
        Refuse(x => x.Twice, "Twice is no stored property");
        Refuse(x => ~x.Count, "cannot compute");
        Assert.That(
            () => new LoomMap<int, User>(store, "m", LoomSerializer.MessagePack<User>()).AddIndex("x", x => x.Age),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("LoomSerializer.Json")
        );

        void Refuse<TBy>(Expression<Func<Sample, TBy?>> select, string reason) =>
            Assert.That(
                () => store.Map<int, Sample>("m").AddIndex("x", select),
                Throws
                    .TypeOf<NotSupportedException>()
                    .With.Message.Contains(reason)
                    .And.Message.Contains("automatic property")
            );
    }

    [Test]
    public async Task Null_passes_through_and_a_filter_leaves_records_out()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, User> map = new(store, "m");
        map.AddIndex("email", user => user.Email!.Trim(), unique: true, where: user => user.Age >= 18);
        map.AddIndex("all", user => user.Age, user => user.Email!.Trim(), user => user.Notes);
        await map.PutAsync(1, new(null, 30));
        await map.PutAsync(2, new("ann", 17));
        await map.PutAsync(3, new("ann ", 18));

        Assert.That(
            await map.Where(user => user.Age >= 18 && user.Email!.Trim() == "ann").KeysByIndexAsync("email"),
            Is.EqualTo([3])
        );
        Assert.That(
            await map.Where(user => user.Age == 30 && user.Email!.Trim() == null)
                .OrderBy(user => user.Notes)
                .KeysByIndexAsync("all"),
            Is.EqualTo([1])
        );
        Assert.That(() => map.PutAsync(2, new("ann", 18)), Shop.Refused(LoomErrorCode.UniqueViolation));
    }

    /// <summary>This machine's ICU library may lack the newest letters, or know newer ones. It also maps the long s.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void The_fixed_tables_agree_with_this_runtime()
    {
        string[] letters = [.. Enumerable.Range(0, 0x20000).Where(Rune.IsValid).Select(char.ConvertFromUtf32)];
        Assert.That(letters.Where(letter => FixedUnicode.Trim(letter) != letter.Trim()), Is.Empty);
        Compare(letter => letter.ToLowerInvariant(), FixedUnicode.ToLower);
        Compare(letter => letter.ToUpperInvariant(), FixedUnicode.ToUpper);

        void Compare(Func<string, string> runtime, Func<string, string> own)
        {
            string[] different = Array.FindAll(letters, letter => runtime(letter) != own(letter));
            Assert.That(
                different.Where(letter => letter[0] < 'ſ' || (runtime(letter) != letter && own(letter) != letter)),
                Is.Empty
            );
            Assert.That(different, Has.Length.LessThan(100));
        }
    }

    /// <summary>Writes a value of C# as an index holds it. That differs from a key in its texts and its plain enums.</summary>
    private static string IndexedText(object? value) =>
        value switch
        {
            null => "\u0001",
            ITuple parts => string.Join('\0', Enumerable.Range(0, parts.Length).Select(i => IndexedText(parts[i]))),
            string text => KeyText.Of(TextOrder.Encode(KeyText.Bytes(text))),
            Ulid id => IndexedText(id.ToString()),
            Level level => IndexedText(level == Level.Middle ? "MID" : level.ToString().ToUpperInvariant()),
            _ => new KeyFormat(value.GetType(), isIndexed: true).Write(value),
        };

    private static Sample Draw(Random random)
    {
        return new(
            OneOf("", " ", " Zoë ΣΑΣ\u3000", "a\0\"b", "İıß𐐀"),
            random.Next(-1, 2),
            OneOf<decimal?>(null, 0, 1.50m, 2),
            OneOf(Level.Low, Level.Middle, Level.High, (Level)9),
            OneOf(Rights.None, Rights.All, Rights.Read | Rights.All),
            DateTimeOffset.UnixEpoch.AddTicks(random.Next(-1, 2)).ToOffset(TimeSpan.FromHours(random.Next(-9, 10))),
            new(OneOf(Guid.Empty, Guid.AllBitsSet)),
            OneOf(Ulid.MinValue, Ulid.MaxValue),
            OneOf(null, NextLine()),
            [.. Enumerable.Range(0, random.Next(4)).Select(_ => NextLine())],
            new() { ["a"] = NextLine(), ["b"] = NextLine() }
        );

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];

        Line NextLine() => new(OneOf(null, "x", "y"), random.Next(3));
    }

    internal sealed record Line(string? Name, int Size);

    internal sealed record Sample(
        string Text,
        int Count,
        decimal? Price,
        Level Level,
        Rights Rights,
        DateTimeOffset At,
        KeyTypeTests.OrderId Id,
        Ulid Ulid,
        Line? Main,
        List<Line> Lines,
        Dictionary<string, Line> Notes
    )
    {
        public int Twice => 2 * Count;
    }

    [JsonSourceGenerationOptions(
        UseStringEnumConverter = true,
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower
    )]
    [JsonSerializable(typeof(Sample))]
    internal sealed partial class SampleJson : JsonSerializerContext;
}
