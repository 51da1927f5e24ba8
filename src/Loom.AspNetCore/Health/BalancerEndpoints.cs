using Loom.Platform;

namespace Loom.AspNetCore.Health;

/// <summary>
/// Maps /lb/read, /lb/write and /lb/leader for the health checks of load balancers, such as HAProxy's httpchk. Each
/// takes GET and HEAD, and returns 200 or 503 with the reason in one line.
/// </summary>
internal static class BalancerEndpoints
{
    private static readonly TimeSpan DefaultAge = TimeSpan.FromSeconds(10);

    public static void MapBalancer(this IEndpointRouteBuilder routes, BalancerProbe probe)
    {
        HealthEndpoints.Map(routes, "/lb/read", context => ReadAsync(context, probe));
        HealthEndpoints.Map(routes, "/lb/write", async context =>
            await RespondAsync(context, await probe.WritesAsync(context.RequestAborted))
        );
        HealthEndpoints.Map(routes, "/lb/leader", async context =>
            await RespondAsync(context, await probe.LeadsAsync(context.RequestAborted))
        );
    }

    private static async Task ReadAsync(HttpContext context, BalancerProbe probe)
    {
        string text = context.Request.Query["age"].ToString();
        TimeSpan? age = text.Length == 0 ? DefaultAge : GoDuration.Parse(text);
        if (age is null || age < TimeSpan.Zero)
        {
            await HealthEndpoints.WriteTextAsync(context, 400, "age is not a duration such as 500ms or 10s\n");
            return;
        }

        await RespondAsync(context, await probe.ReadsAsync(age.Value, context.RequestAborted));
    }

    private static Task RespondAsync(HttpContext context, BalancerResponse response) =>
        HealthEndpoints.WriteTextAsync(
            context,
            response.IsWell ? 200 : 503,
            $"{(response.IsWell ? "ok" : "no")}: {response.Reason.ReplaceLineEndings(" ")}\n"
        );
}
