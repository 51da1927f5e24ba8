using LoomSamples;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder
    .Services.AddLoom(builder.Configuration.GetSection("Loom"))
    .AddJobHandler<Provisioner>(configure: options =>
    {
        options.MaxConcurrency = 4;
        options.SilenceTimeout = TimeSpan.FromSeconds(1); // a quick takeover, because each step is safe to repeat
    });
builder.Services.AddSingleton<Provisioning>();
builder.Services.AddSingleton(_ => new HttpClient { BaseAddress = new Uri(builder.Configuration["Cloud:Url"]!) });

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz");

Provisioning provisioning = app.Services.GetRequiredService<Provisioning>();
app.MapPut("/clusters/{name}", provisioning.CreateAsync);
app.MapGet("/clusters", (CancellationToken ct) =>
    provisioning.Clusters.WithKeys().ToDictionaryAsync(record => record.Key, record => record.Value, ct)
);
app.MapGet("/tasks", (CancellationToken ct) => provisioning.Tasks.ToArrayAsync(ct));
app.Run();
