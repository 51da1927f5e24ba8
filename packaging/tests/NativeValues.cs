// The native program of test_nuget.py. It tries the common types with a JsonSerializerContext.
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

// Declaring an index calls no server. It throws if its expression needs what the compiler has removed.
await using LoomClient client = new(new LoomClientOptions { Endpoints = ["http://127.0.0.1:1"] });
LoomMap<long, Offer> offers = new(client, "offers", LoomSerializer.Json(OfferJson.Default.Offer));
offers.AddIndex("name", offer => offer.Name.ToLowerInvariant(), where: offer => offer.Price > 1m);
offers.AddListIndex("tag", offer => offer.Tags.Where(tag => tag != ""), offer => offer.Day);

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

[JsonSerializable(typeof(Offer))]
internal sealed partial class OfferJson : JsonSerializerContext;
