namespace Loom.AspNetCore.Calls.Admission;

/// <summary>Recognizes the requests of health checks and of Prometheus, which need no login.</summary>
internal static class Probes
{
    private const string GrpcCheck = "/grpc.health.v1.Health/Check";

    private static readonly string[] Paths = ["/livez", "/readyz", "/health", "/lb", "/metrics", "/version"];

    public static bool Includes(HttpRequest request) =>
        HttpMethods.IsPost(request.Method) ? request.Path.Value == GrpcCheck : HasPath(request.Path);

    private static bool HasPath(PathString path) =>
        Paths.Any(probe => path.StartsWithSegments(probe, StringComparison.OrdinalIgnoreCase));
}
