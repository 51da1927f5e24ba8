using Loom;
using LoomSamples;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder
    .Services.AddLoom(builder.Configuration.GetSection("Loom"))
    .AddLeaderService<Billing>("leaders/billing", options => options.TimeToLive = TimeSpan.FromSeconds(5));
builder.Services.AddSingleton(services => new LoomMap<long, Invoice>(
    services.GetRequiredService<ILoomStore>(),
    "invoices"
));

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz");
app.MapGet("/invoices", (LoomMap<long, Invoice> invoices, CancellationToken ct) => invoices.ToArrayAsync(ct));
app.Run();
