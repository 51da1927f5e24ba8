using Loom.TestNodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Jobs.Tests.Steps;

/// <summary>A host on a test store, which stops when it is disposed of.</summary>
internal sealed class WorkflowHost(IHost host) : IAsyncDisposable
{
    public JobQueue Jobs => host.Services.GetRequiredService<JobQueue>();

    public static async Task<WorkflowHost> StartAsync(SuiteStore test, Action<LoomBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        configure(builder.Services.AddLoom());
        builder.Services.UseSuiteStore(test);
        IHost host = builder.Build();
        try
        {
            await host.StartAsync();
            return new WorkflowHost(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}
