// A part of the native program of test_nuget.py. ClassChangeTests tries far more changes, but with code that is not trimmed.
using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom;

/// <summary>Deploys a release that changes a dozen properties and adds a derived type, and then rolls it back.</summary>
internal sealed class NativeChanges(ILoomStore store)
{
    private static readonly DateTime Noon = new(2020, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    private static readonly OldSale OldTea = new("tea", 2, 0.5, 7, Noon, "Paid", ["hot"], [new("cup")], "fax");

    private static readonly NewSale NewTea = new(
        "tea",
        2m,
        0.5m,
        new(7),
        Noon,
        SaleStage.Paid,
        ["hot"],
        [new("cup")],
        Phone: null
    )
    {
        Fee = 2.5m,
        Since = Noon,
        Language = "en",
    };

    private int wrong;

    /// <summary>Prints each wrong value, and then their number.</summary>
    public async Task RunAsync()
    {
        LoomMap<int, OldSale> old = OpenOld();
        await old.PutAsync(1, OldTea);
        await FollowAdviceAsync();

        LoomMap<int, NewSale> next = OpenNew();
        LoomIndex byFee = next.AddIndex("fee", sale => sale.Fee);
        await byFee.RebuildAsync();
        Expect("an old record", await next.GetAsync(1), NewTea);
        LoomQuery<int> withFee = next.Where(sale => sale.Fee == 2.5m).Select((key, _) => key);
        Expect("the index", (await withFee.ExplainAsync()).IndexName, "fee");
        Expect("a query by the index", string.Join(',', await withFee.ToListAsync()), "1");

        NewSale filled = NewTea with { Fee = 9m, Phone = "123", IsActive = false, Parts = [new("cup", 10)] };
        await next.PutAsync(2, filled);
        await next.PutAsync(3, NewTea with { Weight = 0.12345678901234567890123m });
        await next.PutAsync(4, NewTea with { Count = 2.5m });
        await next.PutAsync(5, new SaleRefund(NewTea));
        await next.PutAsync(1, NewTea);

        // The first map is a server that still runs, and the second one is a rollback.
        foreach (LoomMap<int, OldSale> map in (LoomMap<int, OldSale>[])[old, OpenOld()])
        {
            Expect("a removed property", await map.GetAsync(1), OldTea);
            await map.PutAsync(2, OldTea with { Name = "put" });
            Expect("a put", await next.GetAsync(2), filled with { Title = "put" });
            await map.UpdateAsync(2, sale => sale! with { Name = "update" });
            Expect("an update", await OpenNew().GetAsync(2), filled with { Title = "update" });
            Expect("a value with a mark", await CodeOfReadAsync(map, 3), "UnreadableRecord");
            Expect("a fraction", await CodeOfReadAsync(map, 4), "UnreadableRecord");
            Expect("a derived type", await CodeOfReadAsync(map, 5), "UnreadableRecord");
        }

        Expect("the marked value", await next.GetAsync(3), NewTea with { Weight = 0.12345678901234567890123m });
        Expect("the derived record", await next.GetAsync(5), new SaleRefund(NewTea));
        Console.WriteLine($"changes of a class: {wrong} wrong");
    }

    private static async Task<string> CodeOfReadAsync(LoomMap<int, OldSale> map, int key)
    {
        try
        {
            return $"{await map.GetAsync(key)}";
        }
        catch (LoomException refusal)
        {
            return refusal.Code.ToString();
        }
    }

    /// <summary>Checks that the error for a careless class names the attribute that <see cref="NewSale"/> has.</summary>
    private async Task FollowAdviceAsync()
    {
        const string Advice = "put [property: LoomFormerType(typeof(int))] on CarelessSale.Count";
        string said = "no error";
        try
        {
            LoomMap<int, CarelessSale> map = new(store, "sales", LoomSerializer.Json(SaleJson.Default.CarelessSale));
            await map.GetAsync(1);
        }
        catch (LoomException refusal)
        {
            said = refusal.Message;
        }

        Expect("the advice", said.Contains(Advice) ? Advice : said, Advice);
    }

    private LoomMap<int, OldSale> OpenOld() => new(store, "sales", LoomSerializer.Json(SaleJson.Default.OldSale));

    private LoomMap<int, NewSale> OpenNew() => new(store, "sales", LoomSerializer.Json(SaleJson.Default.NewSale));

    /// <summary>Compares two values by their JSON, because a record does not compare the elements of its lists.</summary>
    private void Expect<T>(string what, T actual, T expected)
    {
        string got = JsonSerializer.Serialize(actual, typeof(T), SaleJson.Default);
        string wanted = JsonSerializer.Serialize(expected, typeof(T), SaleJson.Default);
        if (got != wanted)
        {
            wrong++;
            Console.WriteLine($"{what}: {got}, and not {wanted}");
        }
    }
}

internal sealed record OldPart(string Product);

internal sealed record OldSale(
    string Name,
    int Count,
    double Weight,
    long Buyer,
    DateTime At,
    string Stage,
    List<string> Tags,
    List<OldPart> Parts,
    string? Fax
);

internal sealed record CarelessSale(decimal Count);

internal sealed record NewPart(string Product, int? Discount = null, string Unit = "piece");

[LoomRemoved("Fax")]
[JsonDerivedType(typeof(SaleRefund), "refund")]
internal record NewSale(
    [property: JsonPropertyName("Name")] string Title,
    [property: LoomFormerType(typeof(int))] decimal Count,
    [property: LoomFormerType(typeof(double))] decimal Weight,
    [property: LoomFormerType(typeof(long))] BuyerId Buyer,
    [property: LoomFormerType(typeof(DateTime))] DateTimeOffset At,
    [property: LoomFormerType(typeof(string))] SaleStage Stage,
    [property: LoomFormerType(typeof(List<string>))] HashSet<string> Tags,
    List<NewPart> Parts,
    string? Phone,
    bool IsActive = true
)
{
    [DefaultValue(typeof(decimal), "2.5")]
    public decimal Fee { get; set; }

    [DefaultValue(typeof(DateTime), "2020-01-01T12:00:00Z")]
    public DateTime Since { get; set; }

    [DefaultValue("en")]
    public string Language { get; set; } = null!;
}

internal sealed record SaleRefund : NewSale
{
    public SaleRefund(NewSale sale)
        : base(sale) { }

    [JsonConstructor]
    public SaleRefund(
        string title,
        decimal count,
        decimal weight,
        BuyerId buyer,
        DateTimeOffset at,
        SaleStage stage,
        HashSet<string> tags,
        List<NewPart> parts,
        string? phone,
        bool isActive = true
    )
        : base(title, count, weight, buyer, at, stage, tags, parts, phone, isActive) { }
}

[JsonConverter(typeof(JsonStringEnumConverter<SaleStage>))]
internal enum SaleStage
{
    Open,
    Paid,
}

[JsonConverter(typeof(BuyerIdJson))]
internal readonly record struct BuyerId(long Value);

internal sealed class BuyerIdJson : JsonConverter<BuyerId>
{
    public override BuyerId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        new(reader.GetInt64());

    public override void Write(Utf8JsonWriter writer, BuyerId value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(value.Value);
}

[JsonSerializable(typeof(OldSale))]
[JsonSerializable(typeof(CarelessSale))]
[JsonSerializable(typeof(NewSale))]
internal sealed partial class SaleJson : JsonSerializerContext;
