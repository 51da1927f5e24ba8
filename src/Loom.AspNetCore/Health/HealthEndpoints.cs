using System.Text;
using System.Text.Json;

namespace Loom.AspNetCore.Health;

/// <summary>
/// Maps /health, /livez and /readyz (with a path for each check below them). They respond in the formats of etcd.
/// </summary>
internal static class HealthEndpoints
{
    /// <summary>
    /// The name of the check of the client port's certificate. etcd lacks this check, so it is listed only when it
    /// fails.
    /// </summary>
    private const string Certificate = "certificate";

    private static readonly string[] LiveChecks = ["serializable_read"];
    private static readonly string[] ReadyChecks =
    [
        "data_corruption",
        "serializable_read",
        "linearizable_read",
        "non_learner",
        Certificate,
    ];

    public static void MapHealth(this IEndpointRouteBuilder routes, HealthProbe probe)
    {
        Map(routes, "/health", context => HealthAsync(context, probe));
        routes.MapLiveAndReady(probe);
    }

    public static void MapLiveAndReady(this IEndpointRouteBuilder routes, HealthProbe probe)
    {
        MapChecks(routes, "/livez", LiveChecks, probe);
        MapChecks(routes, "/readyz", ReadyChecks, probe);
    }

    private static void MapChecks(IEndpointRouteBuilder routes, string path, string[] checks, HealthProbe probe)
    {
        Map(routes, path, context => ChecksAsync(context, path[1..], checks, probe));
        foreach (string check in checks)
        {
            Map(routes, $"{path}/{check}", context => ChecksAsync(context, check, [check], probe));
        }
    }

    internal static void Map(IEndpointRouteBuilder routes, string path, RequestDelegate handle) =>
        routes.Map(path, context =>
        {
            if (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
            {
                return handle(context);
            }

            context.Response.Headers.Allow = "GET";
            return WriteTextAsync(context, 405, "Method Not Allowed\n");
        });

    private static async Task HealthAsync(HttpContext context, HealthProbe probe)
    {
        string reason = "";
        if (!IsExcluded(context, "CORRUPT") && probe.Failure is not null)
        {
            reason = "ALARM CORRUPT";
        }
        else if (probe.Alarm(name => IsExcluded(context, name)) is { } alarm)
        {
            reason = "ALARM " + alarm;
        }
        else if (context.Request.Query["serializable"] == "true")
        {
            reason = probe.LocalRead() is { } unwell ? "RANGE ERROR:" + unwell : "";
        }
        else if (!IsExcluded(context, Certificate) && probe.PortFault() is { } fault)
        {
            reason = fault;
        }
        else if (!probe.HasLeader)
        {
            reason = "RAFT NO LEADER";
        }
        else if (await probe.RefusalAsync(context.RequestAborted) is { } unwell)
        {
            reason = "RANGE ERROR:" + unwell;
        }

        string health = reason.Length == 0 ? "true" : "false";
        string body = $$"""{"health":"{{health}}","reason":"{{JsonEncodedText.Encode(reason)}}"}""";
        await WriteAsync(
            context,
            reason.Length == 0 ? 200 : 503,
            reason.Length == 0 ? "application/json" : "text/plain; charset=utf-8",
            body
        );
    }

    private static async Task ChecksAsync(HttpContext context, string name, string[] checks, HealthProbe probe)
    {
        StringBuilder lines = new();
        bool well = true;
        foreach (string check in checks)
        {
            if (IsExcluded(context, check))
            {
                lines.Append("[+]").Append(check).Append(" excluded: ok\n");
                continue;
            }

            string? reason = await RunAsync(check, probe, context.RequestAborted);
            well &= reason is null;
            lines.Append(
                reason is null && check == Certificate ? ""
                : reason is null ? $"[+]{check} ok\n"
                : $"[-]{check} failed: {reason}\n"
            );
        }

        if (!well)
        {
            await WriteTextAsync(context, 503, lines.Append(name).Append(" check failed\n").ToString());
            return;
        }

        bool verbose = context.Request.Query.ContainsKey("verbose");
        await WriteTextAsync(context, 200, verbose ? lines.Append("ok\n").ToString() : "ok\n");
    }

    private static async ValueTask<string?> RunAsync(
        string check,
        HealthProbe probe,
        CancellationToken cancellationToken
    ) =>
        check switch
        {
            "serializable_read" => probe.SerializableRead(),
            "linearizable_read" => await probe.RefusalAsync(cancellationToken),
            "data_corruption" => probe.DataCorruption(),
            Certificate => probe.PortFault(),
            _ => probe.IsLearner ? "member is a learner" : null,
        };

    private static bool IsExcluded(HttpContext context, string name) => context.Request.Query["exclude"].Contains(name);

    internal static Task WriteTextAsync(HttpContext context, int status, string text) =>
        WriteAsync(context, status, "text/plain; charset=utf-8", text);

    internal static Task WriteAsync(HttpContext context, int status, string contentType, string body)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = contentType;
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(body);
        return HttpMethods.IsHead(context.Request.Method)
            ? Task.CompletedTask
            : context.Response.WriteAsync(body, context.RequestAborted);
    }
}
