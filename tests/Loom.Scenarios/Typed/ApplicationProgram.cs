using Loom.Scenarios.Versions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.Scenarios.Typed;

/// <summary>
/// A web application with a voter, an observer or a client, as its settings say. A line of input with a
/// <see cref="RunPlan"/> starts its callers, and the next line stops them. The program ends with its input.
/// </summary>
internal static class ApplicationProgram
{
    public const string Role = "application";

    public static async Task<int> RunAsync(string[] settings)
    {
        await using WebApplication app = Build(settings);
        await app.StartAsync();
        ILoomStore store = app.Services.GetRequiredService<ILoomStore>();
        int version = app.Configuration.GetValue<int>("Release");
        await WaitForQuorumAsync(store);
        await Console.Out.WriteLineAsync($"ready {(store as ILoomReplica)?.Status.Raft.MemberId.Value ?? 0}");

        while (await Console.In.ReadLineAsync() is { } line)
        {
            RunPlan plan = RunPlan.Parse(line);
            using CancellationTokenSource stop = new();
            Task[] callers =
            [
                .. plan.Open(store, version).Select(work => new Caller(work, plan.LeavesRoom).RunAsync(stop.Token)),
                .. plan.HasWorkers ? [new OrderWorkflows(store).RunWorkerAsync(stop.Token)] : (Task[])[],
            ];
            await Task.WhenAny([.. callers, Task.Run(Console.In.ReadLine)]);
            await stop.CancelAsync();
            await Task.WhenAll(callers);
            await Console.Out.WriteLineAsync($"stopped {plan.Name}");
        }

        await app.StopAsync();
        return 0;
    }

    private static WebApplication Build(string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(settings);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        IConfigurationSection loom = builder.Configuration.GetSection("Loom");
        if (loom["Endpoints"] is not null)
        {
            builder.Services.AddLoomClient(loom);
            return builder.Build();
        }

        builder.Services.AddLoom(loom).AddClientEndpoint().AddEtcdApi();
        WebApplication app = builder.Build();
        app.MapLoom();
        return app;
    }

    private static async Task WaitForQuorumAsync(ILoomStore store)
    {
        for (long end = Environment.TickCount64 + 120_000; ; await Task.Delay(50))
        {
            try
            {
                await store.ReadBarrierAsync();
                return;
            }
            catch (LoomException error) when (error.IsTransient && Environment.TickCount64 < end)
            {
                // The other processes are still starting.
            }
        }
    }
}
