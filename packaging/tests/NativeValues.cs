// The native program of test_nuget.py. It tries the common types and a changed class with a JsonSerializerContext.
using System.Text.Json.Serialization;
using Loom;
using Loom.Core.Tests.Values;

CommonTypes.OfContext context = new();
try
{
    _ = context.Of<CommonTypes.Box<string>>().Serialize(new("a"));
}
catch (NotSupportedException refusal)
{
    Console.WriteLine(refusal.Message);
    return 1;
}

// Declaring an index throws if its expression needs what the compiler has removed.
await using LoomClient client = new(new LoomClientOptions { Endpoints = [args[0]] });
LoomMap<long, Offer> offers = new(client, "offers", LoomSerializer.Json(OfferJson.Default.Offer));
offers.AddIndex("name", offer => offer.Name.ToLowerInvariant(), where: offer => offer.Price > 1m);
offers.AddListIndex("tag", offer => offer.Tags.Where(tag => tag != ""), offer => offer.Day);

await offers.PutAsync(1, new("tea", 2m, ["hot"], DayOfWeek.Monday));
LoomMap<long, Deal> deals = new(client, "offers", LoomSerializer.Json(OfferJson.Default.Deal));
await client.CommitAsync(async t => t.Put(deals, 1, (await t.GetAsync(deals, 1))! with { Title = "mate" }));
Console.WriteLine($"stored: {await client.GetAsync<string>($"offers/r/{1:D20}")}");
try
{
    await new LoomMap<long, Renamed>(client, "offers", LoomSerializer.Json(OfferJson.Default.Renamed)).GetAsync(1);
}
catch (LoomException refusal)
{
    Console.WriteLine(refusal.Message);
}

await new NativeChanges(client).RunAsync();
await new NativeQueries(client).RunAsync();

int unexpected = 0;
foreach (CommonTypes.Case common in CommonTypes.All)
{
    string result = common.Try(context);
    Console.WriteLine($"{common.Name}: {result}");
    if (result != common.WithContext)
    {
        unexpected++;
    }
}

Console.WriteLine($"{CommonTypes.All.Count} values, {unexpected} unexpected");
return unexpected == 0 ? 0 : 1;

internal sealed record Offer(string Name, decimal? Price, List<string> Tags, DayOfWeek Day);

internal sealed record Renamed(string Title, decimal? Price, List<string> Tags, DayOfWeek Day);

[LoomRemoved("Day")]
internal sealed record Deal(
    [property: JsonPropertyName("Name")] string Title,
    decimal? Price,
    List<string> Tags,
    int Stock = 3
)
{
    public int Computed => Stock;
}

[JsonSerializable(typeof(Deal))]
[JsonSerializable(typeof(Renamed))]
[JsonSerializable(typeof(Offer))]
internal sealed partial class OfferJson : JsonSerializerContext;
