using Loom;
using LoomSamples;
using Microsoft.Extensions.Options;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// The key config/Offer/Banner becomes the setting Offer:Banner.
builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddConfiguration(builder.Configuration, "config/");
builder.Services.Configure<Offer>(builder.Configuration.GetSection("Offer"));

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz");

// Code that reads the options knows nothing of Loom.
app.MapGet("/offer", (IOptionsMonitor<Offer> offer) => offer.CurrentValue);

// Settings are plain text, so they are written as bytes: a typed put would add the quotes of JSON.
// A real application lets only its operators call these two.
app.MapPut("/offer", async (Offer offer, ILoomStore store, CancellationToken ct) =>
{
    await store.CommitAsync(
        t =>
        {
            t.Put("config/Offer/Banner", offer.Banner);
            t.Put("config/Offer/Percent", $"{offer.Percent}");
        },
        ct
    );
});
app.MapDelete("/offer", async (ILoomStore store, CancellationToken ct) =>
{
    await store.DeleteAsync(KeyRange.Prefix("config/Offer/"), ct);
});
app.Run();
