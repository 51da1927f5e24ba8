// sample: aspire-apphost
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);

string data = builder.Configuration["Data"] ?? Path.Combine(builder.AppHostDirectory, "..", "shop-data");
string cluster = builder.Configuration["Cluster"]
    ?? "shop1=http://127.0.0.1:23801,shop2=http://127.0.0.1:23802,shop3=http://127.0.0.1:23803";

foreach (string name in new[] { "shop1", "shop2", "shop3" })
{
    builder
        .AddDotnetProject(name, "../Shop", options => options.ExcludeLaunchProfile = true)
        .WithEnvironment("Loom__Name", name)
        .WithEnvironment("Loom__DataDirectory", Path.Combine(data, name))
        .WithEnvironment("Loom__InitialCluster", cluster)
        .WithHttpEndpoint()
        .WithHttpHealthCheck("/readyz");
}

builder.Build().Run();
// end
